// Users, roles and permissions on one page. A single form creates a user with a role and a permission.
import { html, Table, Badge, Empty } from './ui.js'
import { openDialog } from './form.js'
import { t } from './i18n.js'
import { get, send } from './api.js'

const users = 'v1/auth/users', roles = 'v1/auth/roles', permissions = 'v1/auth/permissions'
const all = { pageNo: 1, pageSize: 1000 }
const admin = 'ROLE_ADMIN'

export const title = () => t('Users')
export const adminOnly = true

export async function load(_, signal) {
  const [userList, bindings, grants, namespaces] = await Promise.all([get(users, all, signal), get(roles, all, signal), get(permissions, all, signal), get('v1/console/namespaces', {}, signal)])
  return { userList: userList.pageItems, bindings: bindings.pageItems, grants: grants.pageItems, namespaces: namespaces.data }
}

export function view({ userList, bindings, grants, namespaces }) {
  const create = html`<p><button onClick=${() => createUser(namespaces)}>${t('Create user')}</button></p>`
  if (!userList.length) return html`<${Empty} title=${t('No users yet')}><p>${t('Create an administrator first, then set nacos.core.auth.enabled=true to enable authentication.')}</p>${create}<//>`
  return html`${create}
    <${Table} label=${t('Users')} rows=${userList} name=${u => u.username} columns=${[
      { head: t('Username'), cell: u => u.username },
      { head: t('Roles'), cell: u => html`<div class="actions">${bindings.filter(r => r.username === u.username).map(r => html`<${Badge}>${r.role}
        <button class="plain" aria-label=${t('Remove role {role} from {user}', { role: r.role, user: u.username })} onClick=${() => unbindRole(r)}>×</button><//>`)}</div>` },
      { head: t('Actions'), cell: u => html`<div class="actions"><button onClick=${() => bindRole(u, bindings)}>${t('Bind role')}</button>
        <button onClick=${() => changePassword(u.username)}>${t('Change password')}</button><button onClick=${() => removeUser(u)}>${t('Delete')}</button></div>` },
    ]} />
    <h2>${t('Permissions')}</h2>
    <p><button onClick=${() => addPermission(namespaces)}>${t('Add permission')}</button></p>
    <p class="muted">${t('{role} has all permissions.', { role: admin })}</p>
    ${grants.length > 0 && html`<${Table} label=${t('Permissions')} rows=${grants} name=${p => p.role + p.resource + p.action} columns=${[
      { head: t('Role'), cell: p => p.role }, { head: t('Resource'), cell: p => html`<span class="code">${p.resource}</span>` },
      { head: t('Permission'), cell: p => actionOptions().find(r => r.value === p.action)?.label ?? p.action },
      { head: t('Actions'), cell: p => html`<button onClick=${() => removePermission(p)}>${t('Remove')}</button>` },
    ]} />`}`
}

const actionOptions = () => [{ value: 'rw', label: t('read and write') }, { value: 'r', label: t('read only') }, { value: 'w', label: t('write only') }]
const password = { name: 'password', label: t('Password'), type: 'password', autocomplete: 'new-password' }
const namespaceField = namespaces => ({ name: 'namespace', label: t('Namespace'), options: namespaces.map(n => ({ value: n.namespace, label: n.namespaceShowName })) })

const createUser = namespaces => openDialog({
  title: t('Create user'), action: t('Create'),
  fields: [{ name: 'username', label: t('Username'), autocomplete: 'off' }, password,
    { name: 'may', label: t('Permission'), options: [...actionOptions(), { value: 'admin', label: t('administrator (full access)') }, { value: '', label: t('no permissions') }] }, namespaceField(namespaces)],
  run: async ({ username, password, may, namespace }) => {
    await send('POST', users, { username, password, admin: may === 'admin' })
    if (!may || may === 'admin') return
    const role = `${username}-${namespace || 'public'}`
    await send('POST', roles, { username, role })
    await send('POST', permissions, { role, resource: `${namespace}:*:*`, action: may })
  },
})

export const changePassword = username => openDialog({
  title: t('New password for {user}', { user: username }), action: t('Save'), fields: [password],
  run: ({ password }) => send('PUT', users, { username, newPassword: password }),
})

const removeUser = ({ username }) => openDialog({
  title: t('Delete {what}?', { what: username }), danger: true, action: t('Delete'), text: t('Applications that log in as this user lose access immediately.'),
  run: () => send('DELETE', users, { username }),
})

const bindRole = ({ username }, bindings) => openDialog({
  title: t('Bind a role to {user}', { user: username }), action: t('Save'),
  fields: [{ name: 'role', label: t('Role'), hint: t('Existing roles: {roles}', { roles: [...new Set([admin, ...bindings.map(r => r.role)])].join(', ') }) }],
  run: ({ role }) => send('POST', roles, { username, role }),
})

const unbindRole = ({ username, role }) => openDialog({
  title: t('Remove role {role} from {user}', { role, user: username }), danger: true, action: t('Remove'),
  run: () => send('DELETE', roles, { username, role }),
})

const addPermission = namespaces => openDialog({
  title: t('Add permission'), action: t('Save'),
  fields: [{ name: 'role', label: t('Role') }, namespaceField(namespaces),
    { name: 'what', label: t('Resource'), value: '*:*', hint: t('Format: group:naming/name, with * as a wildcard. *:* matches all services and configurations in the namespace.') }, { name: 'action', label: t('Permission'), options: actionOptions() }],
  run: ({ role, namespace, what, action }) => send('POST', permissions, { role, resource: `${namespace}:${what}`, action }),
})

const removePermission = p => openDialog({
  title: t('Remove this permission?'), text: `${p.role}: ${p.resource}`, danger: true, action: t('Remove'),
  run: () => send('DELETE', permissions, p),
})
