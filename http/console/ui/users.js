// Users, their roles, and what the roles may do: one page, and one form to make a user that can
// do something.
import { html, Table, Badge, Empty } from './ui.js'
import { ask } from './form.js'
import { t } from './language.js'
import { get, send } from './api.js'

const users = 'v1/auth/users', roles = 'v1/auth/roles', permissions = 'v1/auth/permissions'
const all = { pageNo: 1, pageSize: 1000 }
const admin = 'ROLE_ADMIN'

export const title = () => t('Users')
export const forAdmins = true

export async function load(_, signal) {
  const [people, held, allowed, namespaces] = await Promise.all([get(users, all, signal), get(roles, all, signal), get(permissions, all, signal), get('v1/console/namespaces', {}, signal)])
  return { people: people.pageItems, held: held.pageItems, allowed: allowed.pageItems, namespaces: namespaces.data }
}

export function view({ people, held, allowed, namespaces }) {
  const create = html`<p><button onClick=${() => createUser(namespaces)}>${t('Create user')}</button></p>`
  if (!people.length) return html`<${Empty} title=${t('No users yet')}><p>${t('Create an administrator first, then set nacos.core.auth.enabled=true to enable authentication.')}</p>${create}<//>`
  return html`${create}
    <${Table} label=${t('Users')} rows=${people} name=${u => u.username} columns=${[
      { head: t('Username'), cell: u => u.username },
      { head: t('Roles'), cell: u => html`<div class="actions">${held.filter(r => r.username === u.username).map(r => html`<${Badge}>${r.role}
        <button class="plain" aria-label=${t('Remove role {role} from {user}', { role: r.role, user: u.username })} onClick=${() => takeRole(r)}>×</button><//>`)}</div>` },
      { head: t('Actions'), cell: u => html`<div class="actions"><button onClick=${() => giveRole(u, held)}>${t('Bind role')}</button>
        <button onClick=${() => changePassword(u.username)}>${t('Change password')}</button><button onClick=${() => removeUser(u)}>${t('Delete')}</button></div>` },
    ]} />
    <h2>${t('Permissions')}</h2>
    <p><button onClick=${() => allow(namespaces)}>${t('Add permission')}</button></p>
    <p class="quiet">${t('{role} has all permissions.', { role: admin })}</p>
    ${allowed.length > 0 && html`<${Table} label=${t('Permissions')} rows=${allowed} name=${p => p.role + p.resource + p.action} columns=${[
      { head: t('Role'), cell: p => p.role }, { head: t('Resource'), cell: p => html`<span class="code">${p.resource}</span>` },
      { head: t('Permission'), cell: p => rights().find(r => r.value === p.action)?.label ?? p.action },
      { head: t('Actions'), cell: p => html`<button onClick=${() => disallow(p)}>${t('Remove')}</button>` },
    ]} />`}`
}

const rights = () => [{ value: 'rw', label: t('read and write') }, { value: 'r', label: t('read only') }, { value: 'w', label: t('write only') }]
const password = { name: 'password', label: t('Password'), type: 'password', autocomplete: 'new-password' }
const where = namespaces => ({ name: 'namespace', label: t('Namespace'), options: namespaces.map(n => ({ value: n.namespace, label: n.namespaceShowName })) })

const createUser = namespaces => ask({
  title: t('Create user'), action: t('Create'),
  fields: [{ name: 'username', label: t('Username'), autocomplete: 'off' }, password,
    { name: 'may', label: t('Permission'), options: [...rights(), { value: 'admin', label: t('administrator (full access)') }, { value: '', label: t('no permissions') }] }, where(namespaces)],
  run: async ({ username, password, may, namespace }) => {
    await send('POST', users, { username, password, admin: may === 'admin' })
    if (!may || may === 'admin') return
    const role = `${username}-${namespace || 'public'}`
    await send('POST', roles, { username, role })
    await send('POST', permissions, { role, resource: `${namespace}:*:*`, action: may })
  },
})

export const changePassword = username => ask({
  title: t('New password for {user}', { user: username }), action: t('Save'), fields: [password],
  run: ({ password }) => send('PUT', users, { username, newPassword: password }),
})

const removeUser = ({ username }) => ask({
  title: t('Delete {what}?', { what: username }), danger: true, action: t('Delete'), text: t('Applications that log in as this user lose access immediately.'),
  run: () => send('DELETE', users, { username }),
})

const giveRole = ({ username }, held) => ask({
  title: t('Bind a role to {user}', { user: username }), action: t('Save'),
  fields: [{ name: 'role', label: t('Role'), hint: t('Existing roles: {roles}', { roles: [...new Set([admin, ...held.map(r => r.role)])].join(', ') }) }],
  run: ({ role }) => send('POST', roles, { username, role }),
})

const takeRole = ({ username, role }) => ask({
  title: t('Remove role {role} from {user}', { role, user: username }), danger: true, action: t('Remove'),
  run: () => send('DELETE', roles, { username, role }),
})

const allow = namespaces => ask({
  title: t('Add permission'), action: t('Save'),
  fields: [{ name: 'role', label: t('Role') }, where(namespaces),
    { name: 'what', label: t('Resource'), value: '*:*', hint: t('Format: group:naming/name, with * as a wildcard. *:* matches all services and configurations in the namespace.') }, { name: 'action', label: t('Permission'), options: rights() }],
  run: ({ role, namespace, what, action }) => send('POST', permissions, { role, resource: `${namespace}:${what}`, action }),
})

const disallow = p => ask({
  title: t('Remove this permission?'), text: `${p.role}: ${p.resource}`, danger: true, action: t('Remove'),
  run: () => send('DELETE', permissions, p),
})
