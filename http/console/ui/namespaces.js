import { html, Table, AdminOnly } from './ui.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { t } from './i18n.js'
import { get, send } from './api.js'
import { isAdmin } from './access.js'
import { unlessChanged } from './conflict.js'

const path = 'v1/console/namespaces'

export const title = () => t('Namespaces')

export const load = (_, signal) => get(path, {}, signal)

export const view = ({ data: list }) => html`
  <p>${t('Namespaces isolate services and configurations. Use one per environment, such as test and production.')}</p>
  <${AdminOnly}><p><button onClick=${create}>${t('Create namespace')}</button></p><//>
  <${Table} label=${t('Namespaces')} rows=${list} name=${n => n.namespace} columns=${[
    { head: t('Name'), cell: n => html`<a href=${link('services', { ns: n.namespace })}>${n.namespaceShowName}</a>` },
    { head: t('Namespace ID'), cell: n => html`<span class="code">${n.namespace || '–'}</span>` },
    isAdmin() && { head: t('Actions'), cell: n => n.type === 0 ? '–' : html`<div class="actions"><${ActionButton} run=${() => edit(n)}>${t('Edit')}<//>
      <button onClick=${() => remove(n)}>${t('Delete')}</button></div>` },
  ]} />`

const create = () => openDialog({
  title: t('Create namespace'), action: t('Create'),
  fields: [{ name: 'namespaceName', label: t('Name') },
    { name: 'customNamespaceId', label: t('Namespace ID'), optional: true, hint: t('Leave empty to generate an ID. It cannot be changed later.') },
    { name: 'namespaceDesc', label: t('Description'), optional: true }],
  run: values => send('POST', path, values),
})

async function edit({ namespace }) {
  const read = async () => {
    const { namespaceShowName, namespaceDesc } = await get(path, { show: 'all', namespaceId: namespace })
    return { namespaceShowName, namespaceDesc }
  }
  const n = await read()
  openDialog({
    title: n.namespaceShowName, action: t('Save'),
    fields: [{ name: 'namespaceShowName', label: t('Name'), value: n.namespaceShowName }, { name: 'namespaceDesc', label: t('Description'), value: n.namespaceDesc, optional: true }],
    run: unlessChanged(n, read, values => send('PUT', path, { ...values, namespace })),
  })
}

const remove = n => openDialog({
  title: t('Delete {what}?', { what: n.namespaceShowName }), danger: true, action: t('Delete'),
  text: t('The namespace is removed from the list. Clients can still register and discover services in it.'),
  run: () => send('DELETE', path, { namespaceId: n.namespace }),
})
