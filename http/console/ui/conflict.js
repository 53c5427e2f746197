// Conflict detection for settings that the API cannot compare and set.
import { html } from './ui.js'
import { t } from './i18n.js'
import { UserError } from './api.js'
import { Diff } from './editor.js'

const sortKeys = (_, v) => v?.constructor === Object ? Object.fromEntries(Object.entries(v).sort(([a], [b]) => a < b ? -1 : 1)) : v
const text = value => JSON.stringify(value, sortKeys, 2)

// unlessChanged returns a form's run function. It calls write only if reread still returns base, the
// value that the form was opened with. Otherwise it shows the other change, once.
export const unlessChanged = (base, reread, write) => async values => {
  const current = await reread()
  if (current == null) throw new UserError(t('This no longer exists, so nothing was saved.'))
  const before = text(base), after = text(current)
  base = current
  if (before === after) return write(values)
  throw Object.assign(new UserError(t('Someone else changed this while you were editing. Save again to overwrite their change.')), {
    details: html`<${Diff} before=${before} after=${after} format="json" labels=${[t('When you started'), t('Now')]} />`,
  })
}
