// Cloning configs to another namespace, or under other names.
import { html, Table } from './ui.js'
import { openDialog } from './form.js'
import { t } from './i18n.js'
import { send, bulkTimeout, UserError } from './api.js'
import { mayImport } from './access.js'
import { namespaces, namespaceId, namespaceLabel, namespaceOptions } from './namespace.js'
import { path, getConfig } from './publish.js'
import { reviewImport, nameOf } from './import-review.js'

// request sends a list of copies in parts that the server accepts, and adds up the counts and lists in the responses.
async function request(query, list) {
  const sum = {}, options = { patience: bulkTimeout, writes: !query.preview }
  for (let from = 0, size = 1000; from < list.length;) {
    const part = list.slice(from, from + size).map(c => ({ cfgId: c.source.id, dataId: c.dataId, group: c.group, fingerprint: c.fingerprint }))
    try {
      const { data } = await send('POST', `${path}?${new URLSearchParams({ clone: true, ...query })}`, part, options)
      for (const [name, value] of Object.entries(data)) {
        sum[name] = Array.isArray(value) ? [...(sum[name] ?? []), ...value] : (sum[name] ?? 0) + value
      }
      from += size
    } catch (error) {
      if (!error.tooMuch || part.length === 1) {
        throw Object.assign(error, { written: sum.succCount, details: sum.succCount > 0 && html`<p>${t('{n} cloned', { n: sum.succCount })}</p>` })
      }
      size = Math.ceil(part.length / 2)
    }
  }
  return sum
}

function Names({ sources }) {
  const column = (field, head) => ({
    head,
    cell: c => html`<input name="${field}-${c.id}" aria-label="${head}: ${c.dataId}" defaultValue=${c[field]} required />`,
  })
  return html`
    <div class="copies">
      <${Table}
        label=${t('Configurations')}
        rows=${sources}
        name=${c => c.id}
        columns=${[
          { head: t('Configuration'), cell: c => html`<span>${c.dataId}<br /><small>${c.group}</small></span>` },
          column('dataId', t('Target Data ID')),
          column('group', t('Target group')),
        ]}
      />
    </div>
  `
}

// checkNames rejects the names that the server would accept, but that the user cannot have meant.
function checkNames(copies, sameNamespace) {
  const taken = new Set()
  for (const copy of copies) {
    const what = copy.source.dataId
    const name = nameOf(copy)
    const [prefix] = /^cipher-(aes-)?/i.exec(what) ?? ['']
    if (!copy.dataId || !copy.group) {
      throw new UserError(t('Enter a Data ID and a group for the copy of {what}.', { what }))
    }
    if (sameNamespace && name === nameOf(copy.source)) {
      throw new UserError(t('Give the copy of {what} another Data ID or group, or choose another namespace.', { what }))
    }
    if (!copy.dataId.startsWith(prefix)) {
      throw new UserError(t('Keep the prefix {prefix} in the copy of {what}: its encryption depends on it.', { prefix, what }))
    }
    if (taken.has(name)) throw new UserError(t('Two copies are named {name}. Rename one of them.', { name }))
    taken.add(name)
  }
}

export const cloneTargets = () => namespaces().filter(n => mayImport(n.namespace))

// clone prompts for the namespace and the names of the copies, previews them, and then writes them.
export function clone(sources, ns, done) {
  const from = namespaceId(ns)
  const title = t('Clone configurations')
  const names = html`<${Names} sources=${sources} />`
  openDialog({
    title,
    ns: from,
    wide: true,
    action: t('Preview'),
    fields: [{ name: 'to', label: t('Target namespace'), options: namespaceOptions(cloneTargets()), value: from }],
    summary: () => names,
    run: values => {
      const copies = sources.map(source => ({
        source,
        dataId: values[`dataId-${source.id}`].trim(),
        group: values[`group-${source.id}`].trim(),
      }))
      checkNames(copies, values.to === from)
      return review(copies, from, values.to, done)
    },
  })
}

function review(copies, from, to, done) {
  const sources = new Map(copies.map(copy => [nameOf(copy), copy.source]))
  const contentOf = async item => {
    const { dataId, group } = sources.get(nameOf(item))
    return (await getConfig({ dataId, group, tenant: from }))?.content
  }
  return reviewImport({
    ns: to,
    title: t('Clone to {what}?', { what: namespaceLabel(to) }),
    action: t('Clone'),
    actionAnyway: t('Clone anyway'),
    resultTitle: n => t('{n} cloned', { n }),
    preview: async () => {
      const { items } = await request({ preview: true, tenant: to }, copies)
      const found = new Set(items.map(nameOf))
      return {
        items: items.map(item => ({ ...item, loadContent: () => contentOf(item) })),
        missing: copies.filter(copy => !found.has(nameOf(copy))).map(copy => copy.source),
      }
    },
    write: async (policy, items) => {
      const previewed = items?.map(item => ({ ...item, source: sources.get(nameOf(item)) }))
      const result = await request({ policy, tenant: to }, previewed ?? copies)
      done()
      return result
    },
  })
}
