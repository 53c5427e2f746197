// The preview and the result of an import or a clone: one table that says what happens to each config.
import { html, Component, Table, Badge, ErrorMessage } from './ui.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { reported } from './api.js'
import { Diff, formatOf } from './editor.js'
import { ChangedDetails } from './details.js'
import { getConfig } from './publish.js'
import { describeSyntaxError, forces } from './syntax.js'
import { translateMessage } from './server-texts.js'

export const nameOf = config => `${config.group}/${config.dataId}`
const differs = item => item.exists && !item.same && !item.sameContent

// In the order of the table: what needs attention comes first.
const outcomes = {
  skipped: { kind: 'bad', label: t('skipped') },
  changed: { kind: 'warn', label: t('changed') },
  created: { kind: 'ok', label: t('new') },
  unchanged: { kind: '', label: t('unchanged') },
}

function configRow(item, skipped) {
  if (item.same) return { ...item, outcome: outcomes.unchanged }
  if (!skipped) return { ...item, outcome: item.exists ? outcomes.changed : outcomes.created }
  // A user who may not read the existing config does not learn what differs.
  const reason = item.sameContent ? t('exists with different details') : item.oldMd5 ? t('exists with different content') : t('already exists')
  return { ...item, outcome: outcomes.skipped, reason }
}

const existingRow = config => ({ ...config, outcome: outcomes.skipped, reason: t('already exists') })

// fileRow is the row of a file that is not a valid config. Nacos's own messages have the form "reason: path".
function fileRow({ itemName, reason }) {
  const [why, file] = reason ? [reason, itemName] : itemName.split(/: (.*)/s)
  if (!file) return { file: itemName, outcome: outcomes.skipped }
  return { file, outcome: outcomes.skipped, reason: why === 'is empty' ? t('is empty') : translateMessage(why) }
}

const missingRow = source => ({ file: source.dataId, group: source.group, outcome: outcomes.skipped, reason: t('was deleted in the meantime') })

const isSkipped = (item, policy) => item.exists && policy !== 'OVERWRITE'

function rowsOf({ items, unrecognizedData = [], missing = [] }, policy) {
  const rows = [...unrecognizedData.map(fileRow), ...missing.map(missingRow), ...items.map(item => configRow(item, isSkipped(item, policy)))]
  return Object.values(outcomes).flatMap(outcome => rows.filter(row => row.outcome === outcome))
}

// Compare loads and shows an item's diff when it is expanded.
class Compare extends Component {
  state = {}
  open = async event => {
    if (!event.target.open || this.state.diff) return
    const { dataId, group, loadContent } = this.props.of
    try {
      const [current, after] = await Promise.all([getConfig({ dataId, group, tenant: this.props.ns }), loadContent()])
      this.setState({ diff: { before: current?.content, after, format: formatOf(current, dataId) }, error: null })
    } catch (error) {
      this.setState({ error: reported(error) })
    }
  }
  render(_, { diff, error }) {
    return html`
      <details onToggle=${this.open}>
        <summary>${t('Show diff')}</summary>
        ${error && html`<${ErrorMessage} error=${error} />`}
        ${diff && html`<${Diff} ...${diff} labels=${[t('Current version'), t('New version')]} />`}
      </details>
    `
  }
}

// Outcomes offers the diffs in a preview, and links to the configs once it is done.
function Outcomes({ rows, ns, done }) {
  const total = outcome => {
    const count = rows.filter(row => row.outcome === outcome).length
    return count > 0 && html`<${Badge} kind=${outcome.kind}>${number(count)} ${outcome.label}<//>`
  }
  const dataId = row =>
    done ? html`<a href=${link('config', { ns, group: row.group, name: row.dataId })}>${row.dataId}</a>` : row.dataId
  const result = row => html`
    <span><${Badge} kind=${row.outcome.kind}>${row.outcome.label}<//> ${row.reason}</span>
    ${row.outcome === outcomes.changed && row.details && html`<${ChangedDetails} list=${row.details} />`}
    ${!done && differs(row) && row.loadContent && html`<${Compare} of=${row} ns=${ns} />`}
  `
  return html`
    <div class="outcomes">
      <p class="actions" role="status">${Object.values(outcomes).map(total)}</p>
      <${Table}
        label=${t('Configurations')}
        rows=${rows}
        name=${row => row.file ?? nameOf(row)}
        columns=${[
          { head: t('Data ID'), cell: row => row.file ?? dataId(row) },
          { head: t('Group'), cell: row => row.group ?? '–' },
          { head: t('Result'), cell: result },
        ]}
      />
    </div>
  `
}

// SyntaxErrors also lists those that would be skipped, before the user chooses to overwrite them.
function SyntaxErrors({ rows }) {
  const list = rows.filter(row => row.syntaxError)
  return list.length > 0 && html`
    <div class="note" role="alert">
      <p>${t('Applications may fail to read these configurations:')}</p>
      <ul class="names" tabindex="0" aria-label=${t('Syntax errors')}>
        ${list.map(row => html`<li>${row.group} / ${row.dataId}<br /><small>${describeSyntaxError(row.syntaxError).message}</small></li>`)}
      </ul>
    </div>
  `
}

function GrayNote({ rows }) {
  const list = rows.filter(row => row.hasGrayRelease && row.outcome === outcomes.changed)
  return list.length > 0 && html`
    <div class="note">
      <p>
        ${t('These configurations have a gray release. Its clients keep it and do not get the new content; a rollout is stopped.')}
      </p>
      <ul class="names" tabindex="0" aria-label=${t('Configurations')}>
        ${list.map(row => html`<li>${row.group} / ${row.dataId}</li>`)}
      </ul>
    </div>
  `
}

const policyField = {
  name: 'policy',
  label: t('If a configuration already exists'),
  options: [
    { value: 'SKIP', label: t('Skip') },
    { value: 'OVERWRITE', label: t('Overwrite') },
  ],
}

// confirmBlindly is for a cluster whose Java nodes write the configs.
const confirmBlindly = ({ ns, title, action, resultTitle, write }) =>
  openDialog({
    title,
    ns,
    action,
    text: t('There is no preview and no syntax check while Java nodes write the configurations.'),
    fields: [policyField],
    run: async ({ policy }) => {
      const { succCount, skipData, unrecognizedData } = await write(policy)
      const rows = [...(unrecognizedData ?? []).map(fileRow), ...(skipData ?? []).map(existingRow)]
      const body = rows.length > 0 && html`<${Outcomes} rows=${rows} ns=${ns} done />`
      openDialog({ title: resultTitle(number(succCount)), ns, body })
    },
  })

// reviewImport shows what would be written to the namespace ns, and writes it on confirmation.
// preview() and write(policy, items) return the server's responses. write sends the fingerprints of the previewed
// items, so that the server writes exactly those or nothing. An item has a diff if its loadContent() returns the
// new content. actionAnyway replaces action if invalid content would be written.
export async function reviewImport(spec) {
  const { ns, title, action, actionAnyway, resultTitle, preview, write, failed } = spec
  const plan = await preview().catch(error => {
    if (!error.message.includes('no preview while Java nodes')) throw error
  })
  if (!plan) return confirmBlindly(spec)
  const written = policy => plan.items.filter(item => !item.same && !isSkipped(item, policy))

  async function writePlan(policy) {
    const { succCount } = await write(policy, plan.items)
    const body = html`<${Outcomes} rows=${rowsOf(plan, policy)} ns=${ns} done />`
    openDialog({ title: resultTitle(number(succCount)), ns, wide: true, body })
  }

  openDialog({
    title,
    ns,
    wide: true,
    body: failed && html`<${StaleNote} written=${failed.written} />`,
    fields: plan.items.some(item => item.exists) ? [{ ...policyField, value: failed?.policy }] : [],
    summary: ({ policy }) => {
      const rows = rowsOf(plan, policy)
      return html`
        ${policy === 'OVERWRITE' && html`<small>${t('Overwriting publishes immediately.')}</small>`}
        <${SyntaxErrors} rows=${rows} />
        <${Outcomes} rows=${rows} ns=${ns} />
        <${GrayNote} rows=${rows} />
        ${written(policy).length === 0 && html`<p>${t('There is nothing to write.')}</p>`}
      `
    },
    action: ({ policy }) => written(policy).length > 0 && (written(policy).some(item => forces(item.syntaxError)) ? actionAnyway : action),
    run: ({ policy = 'SKIP' }) => writePlan(policy).catch(error => {
      if (!error.stale) throw error
      return reviewImport({ ...spec, failed: { policy, written: error.written } })
    }),
  })
}

// StaleNote explains a second preview. written counts the configs in the parts of a large clone that succeeded.
const StaleNote = ({ written }) => html`<p class="note" role="alert">${written
  ? t('Someone else changed a configuration after the preview. Only {n} were written, as previewed. Review the rest.', { n: number(written) })
  : t('Someone else changed a configuration after the preview, so nothing was written. Review the new preview.')}</p>`
