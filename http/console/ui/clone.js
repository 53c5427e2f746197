// Cloning configs to another namespace, with a preview of what would be overwritten.
import { html, Component, Table, Badge, ErrorMessage } from './ui.js'
import { openDialog } from './form.js'
import { t } from './i18n.js'
import { get, send } from './api.js'
import { Diff } from './editor.js'
import { mayCreate } from './access.js'
import { namespaces, namespaceLabel, namespaceOptions } from './namespace.js'
import { policyField, showImportResult, GrayNote, withGrayRelease } from './archive.js'

const path = 'v1/cs/configs'

// request sends a list in parts that the server accepts, and adds up the counts and lists in the responses.
async function request(query, list) {
  const sum = {}
  for (let from = 0, size = 1000; from < list.length;) {
    const part = list.slice(from, from + size).map(c => ({ cfgId: c.id, dataId: c.dataId, group: c.group }))
    try {
      const { data } = await send('POST', `${path}?${new URLSearchParams({ clone: true, ...query })}`, part)
      for (const [name, value] of Object.entries(data)) {
        sum[name] = Array.isArray(value) ? [...(sum[name] ?? []), ...value] : (sum[name] ?? 0) + value
      }
      from += size
      if (data.failData) return { ...sum, skipData: [...(sum.skipData ?? []), ...list.slice(from)] } // aborted
    } catch (error) {
      if (!error.tooMuch || part.length === 1) {
        throw Object.assign(error, { details: sum.succCount > 0 && html`<p>${t('{n} cloned', { n: sum.succCount })}</p>` })
      }
      size = Math.ceil(part.length / 2)
    }
  }
  return sum
}

// clone prompts for the target namespace, previews conflicts, and then copies the configs.
export function clone(list, from, done) {
  const others = namespaces().filter(n => n.namespace !== from && mayCreate('config', n.namespace))
  openDialog({
    title: t('Clone to another namespace'),
    ns: from,
    action: t('Continue'),
    text: others.length
      ? t('The next step previews conflicts with existing configurations. Nothing is changed yet.')
      : t('There is no other namespace that you may write to.'),
    fields: others.length ? [{ name: 'to', label: t('Target namespace'), options: namespaceOptions(others) }] : [],
    run: async ({ to }) => {
      if (to !== undefined) await preview(list, from, to, done)
    },
  })
}

async function preview(list, from, namespace, done) {
  const { items } = await request({ preview: true, tenant: namespace }, list)
  const differs = i => i.exists && !i.same
  const conflicts = items.filter(differs).length
  items.sort((a, b) => differs(b) - differs(a))
  openDialog({
    title: t('Clone to {what}?', { what: namespaceLabel(namespace) }),
    ns: namespace,
    action: t('Clone'),
    wide: true,
    text: conflicts
      ? t(
          'Configurations that already exist with different content: {n}. Overwriting them publishes the new content immediately.',
          { n: conflicts },
        )
      : t('No existing content will change.'),
    body: html`
      <${Table}
        label=${t('Configurations')}
        rows=${items}
        name=${i => i.group + i.dataId}
        columns=${[
          { head: t('Data ID'), cell: i => i.dataId },
          { head: t('Group'), cell: i => i.group },
          {
            head: t('In target namespace'),
            cell: i =>
              !i.exists ? html`
                <${Badge} kind="ok">${t('new')}<//>
              ` : i.same ? html`
                <${Badge}>${t('identical')}<//>
              ` : html`
                <${Badge} kind="warn">${t('different content')}<//>${' '}
                <${Compare} of=${i} from=${from} to=${namespace} />
              `,
          },
        ]}
      />
      <${GrayNote} list=${withGrayRelease(items)} />
    `,
    fields: conflicts ? [policyField()] : [],
    run: async ({ policy = 'SKIP' }) => {
      const data = await request({ policy, tenant: namespace }, list)
      done()
      showImportResult(data, n => t('{n} cloned', { n }))
    },
  })
}

// Compare loads and shows the diff when it is expanded.
class Compare extends Component {
  state = {}
  open = async event => {
    if (!event.target.open || this.state.texts) return
    const { from, to } = this.props
    const { dataId, group } = this.props.of
    try {
      const [after, before] = await Promise.all(
        [from, to].map(tenant => get(path, { dataId, group, tenant, show: 'all' })),
      )
      this.setState({ texts: { before: before.content ?? '', after: after.content ?? '' } })
    } catch (error) {
      this.setState({ error })
    }
  }
  render(_, { texts, error }) {
    return html`
      <details onToggle=${this.open}>
        <summary>${t('Show diff')}</summary>
        ${error && html`<${ErrorMessage} error=${error} />`}
        ${texts && html`<${Diff} ...${texts} />`}
      </details>
    `
  }
}
