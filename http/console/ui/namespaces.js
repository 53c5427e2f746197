import { html, AdminOnly } from './ui.js'
import { PagedTable } from './paging.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { t, number } from './i18n.js'
import { get, send, UserError } from './api.js'
import { isAdmin } from './access.js'
import { getUsage, loadNamespaces, namespaces, namespaceId, namespaceName } from './namespace.js'
import { unlessChanged } from './conflict.js'

const path = 'v1/console/namespaces'

export const title = () => t('Namespaces')

const usageOf = (usage, id) => usage.find(u => u.namespace === id) ?? { serviceCount: 0, configCount: 0 }

export async function load(_, signal) {
  const [{ data: list }, usage] = await Promise.all([get(path, {}, signal), getUsage(signal)])
  return list.map(n => ({ ...n, ...usageOf(usage, n.namespace) }))
}

export const view = list => html`
  <p>${t('Namespaces isolate services and configurations. Use one per environment, such as test and production.')}</p>
  <${AdminOnly}><p><button onClick=${create}>${t('Create namespace')}</button></p><//>
  <${PagedTable} label=${t('Namespaces')} rows=${list} name=${n => n.namespace} columns=${[
    { head: t('Name'), cell: n => html`<a href=${link('services', { ns: n.namespace })}>${namespaceName(n.namespace)}</a>` },
    { head: t('Namespace ID'), cell: n => html`<span class="code">${n.namespace || '–'}</span>` },
    { head: t('Description'), cell: n => n.namespaceDesc || '–' },
    { head: t('Services'), number: true, cell: n => number(n.serviceCount) },
    { head: t('Configurations'), number: true, cell: n => number(n.configCount) },
    isAdmin() && { head: t('Actions'), cell: n => n.type === 0 ? '–' : html`<div class="actions"><${ActionButton} run=${() => edit(n)}>${t('Edit')}<//>
      <${ActionButton} run=${() => remove(n)}>${t('Delete')}<//></div>` },
  ]} />`

const create = () => openDialog({
  title: t('Create namespace'), action: t('Create'),
  fields: [{ name: 'namespaceName', label: t('Name'), maxlength: 128 },
    { name: 'customNamespaceId', label: t('Namespace ID'), optional: true, maxlength: 128, hint: t('Leave empty to generate an ID. It cannot be changed later.') },
    { name: 'namespaceDesc', label: t('Description'), optional: true, maxlength: 256 }],
  run: async values => {
    await checkNameIsFree(values.namespaceName)
    await send('POST', path, values).catch(async error => {
      throw error.unexplained && await explainRejection(values.customNamespaceId) || error
    })
  },
})

// The API accepts a name twice, but the console shows namespaces by their names.
async function checkNameIsFree(name) {
  await loadNamespaces()
  if (namespaces().some(n => n.namespaceShowName === name)) throw new UserError(t('Another namespace is named {name}. Choose a different name.', { name }))
}

// explainRejection returns what is wrong with the ID of a new namespace, if anything. The server only responds false.
async function explainRejection(id) {
  if (!/^[\w-]*$/.test(id)) return new UserError(t('A namespace ID may contain only A–Z, a–z, digits, _ and -.'))
  await loadNamespaces()
  const taken = id !== '' && namespaces().some(n => n.namespace === namespaceId(id))
  return taken && new UserError(t('A namespace with the ID {id} already exists.', { id }))
}

async function edit({ namespace }) {
  const read = async () => {
    const { namespaceShowName, namespaceDesc } = await get(path, { show: 'all', namespaceId: namespace })
    return { namespaceShowName, namespaceDesc }
  }
  const n = await read()
  openDialog({
    title: t('Edit namespace'), ns: namespace, action: t('Save'),
    fields: [{ name: 'namespaceShowName', label: t('Name'), value: n.namespaceShowName, maxlength: 128 },
      { name: 'namespaceDesc', label: t('Description'), value: n.namespaceDesc, optional: true, maxlength: 256 }],
    run: unlessChanged(n, read, async values => {
      if (values.namespaceShowName !== n.namespaceShowName) await checkNameIsFree(values.namespaceShowName)
      await send('PUT', path, { ...values, namespace })
    }),
  })
}

async function remove({ namespace }) {
  const { serviceCount, configCount } = usageOf(await getUsage(), namespace)
  openDialog({
    title: t('Delete {what}?', { what: namespaceName(namespace) }), ns: namespace, danger: true, action: t('Delete'),
    body: serviceCount + configCount === 0 ? html`<p>${t('It has no configurations and no services.')}</p>` : html`
      <p class="note" role="alert">${t('It is not empty. Configurations: {configs}. Services: {services}.', { configs: number(configCount), services: number(serviceCount) })}</p>
      <p>${t('They are not deleted, and clients can still use them. To list the namespace again, create one with the same ID.')}</p>`,
    run: () => send('DELETE', path, { namespaceId: namespace }),
  })
}
