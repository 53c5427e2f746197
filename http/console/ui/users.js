// Users, roles and permissions on one page. A single form creates a user with a role and a permission.
import { html, Badge, Empty } from './ui.js'
import { PagedTable } from './paging.js'
import { openDialog, ActionButton } from './form.js'
import { t } from './i18n.js'
import { get, send, UserError } from './api.js'
import { covers } from './access.js'
import { namespaceLabel, namespaceOptions, loadNamespaces } from './namespace.js'

const users = 'v1/auth/users', roles = 'v1/auth/roles', permissions = 'v1/auth/permissions'
const admin = 'ROLE_ADMIN'

export const title = () => t('Users')
export const adminOnly = true

async function getAll(path, signal, pageNo = 1) {
  const { pageItems, pagesAvailable } = await get(path, { pageNo, pageSize: 1000 }, signal)
  return pageNo < pagesAvailable ? [...pageItems, ...await getAll(path, signal, pageNo + 1)] : pageItems
}

export async function load(_, signal) {
  const [userList, bindings, grants] = await Promise.all([getAll(users, signal), getAll(roles, signal), getAll(permissions, signal), loadNamespaces(signal)])
  return { userList, bindings, grants }
}

export function view({ userList, bindings, grants }) {
  const create = html`<p><button onClick=${createUser}>${t('Create user')}</button></p>`
  if (!userList.length) return html`<${Empty} title=${t('No users yet')}><p>${t('To enable authentication, follow docs/authentication.md: set a token key, create users, give applications their credentials, and turn it on last.')}</p>${create}<//>`
  return html`${create}
    <${PagedTable} label=${t('Users')} rows=${userList} name=${u => u.username} columns=${[
      { head: t('Username'), cell: u => u.username },
      { head: t('Roles'), cell: u => html`<div class="actions">${bindings.filter(r => r.username === u.username).map(r => html`<${Badge}>${r.claimed ? t('{role} (until the next login)', { role: r.role }) : r.role}
        <button class="plain" aria-label=${t('Remove role {role} from {user}', { role: r.role, user: u.username })} onClick=${() => unbindRole(r)}>×</button><//>`)}</div>` },
      { head: t('Actions'), cell: u => html`<div class="actions wrap">
        <button onClick=${() => bindRole(u, bindings)}>${t('Bind role')}</button>
        <button onClick=${() => changePassword(u.username)}>${t('Change password')}</button>
        <button onClick=${() => revokeTokens(u)}>${t('Revoke tokens')}</button>
        <button onClick=${() => removeUser(u)}>${t('Delete')}</button></div>` },
    ]} />
    <h2>${t('Permissions')}</h2>
    <p><${ActionButton} run=${addPermission}>${t('Add permission')}<//></p>
    <p class="muted">${t('{role} has all permissions.', { role: admin })}</p>
    ${grants.length > 0 && html`<${PagedTable} param="permissions" label=${t('Permissions')} rows=${grants} name=${p => p.role + p.resource + p.action} columns=${[
      { head: t('Role'), cell: p => p.role },
      { head: t('Namespace'), cell: p => namespaceOf(p) === '*' ? t('all namespaces') : namespaceLabel(namespaceOf(p)) },
      { head: t('Resource'), cell: p => html`<small class="code resource">${p.resource}</small>` },
      { head: t('Allows'), wide: true, cell: p => html`<${Allows} of=${p} />` },
      { head: t('Actions'), cell: p => html`<button onClick=${() => removePermission(p)}>${t('Remove')}</button>` },
    ]} />`}`
}

const namespaceOf = permission => permission.resource.split(':')[0]

// What each action allows, by the kind of resource. The first action is the default, so it must not write.
const kinds = () => ({
  naming: { label: t('Services'), actions: { r: t('discover'), rw: t('discover, register, change and delete'), w: t('register, change and delete') },
    hint: t('An application that registers itself needs more than the default.') },
  config: { label: t('Configurations'), actions: { r: t('read'), rw: t('read, publish and delete'), w: t('publish and delete') } },
  ai: { label: t('MCP servers'), actions: { '': t('no access'), r: t('discover'), rw: t('discover, register, change and delete'), w: t('register, change and delete') } },
})

const Allows = ({ of: p }) => html`<ul>${Object.entries(kinds()).filter(([kind]) => covers(p.resource, kind)).map(([, { label, actions }]) =>
  html`<li>${label}: ${actions[p.action] ?? p.action}</li>`)}</ul>`

// rolesIn returns the roles that can get permissions. A role exists only while a user has it.
const rolesIn = bindings => [...new Set(bindings.map(r => r.role))].filter(role => role !== admin).sort()

// actionFields has one field for each kind. extra has further options, by kind.
const actionFields = (when, extra = {}) => Object.entries(kinds()).map(([name, { label, hint, actions }]) => ({ name, label, hint, when,
  options: Object.entries({ ...actions, ...extra[name], '': t('no access') }).map(([value, label]) => ({ value, label })) }))

// Dubbo publishes its interface mappings and its metadata as configs in these groups.
const dubboGroups = ['mapping', 'dubbo']

// permissionsOf returns the permissions that a form's values stand for.
function permissionsOf({ namespace, group = '*', name = '*', ...actions }) {
  const on = (kind, group, action) => ({ resource: `${namespace}:${group}:${kind}/${name}`, action })
  return Object.keys(kinds()).filter(kind => actions[kind]).flatMap(kind => actions[kind] === 'dubbo'
    ? [on(kind, group, 'r'), ...dubboGroups.map(g => on(kind, g, 'w'))] : [on(kind, kind === 'ai' ? '*' : group, actions[kind])])
}

const isRegular = values => values.admin !== 'true'
const password = { name: 'password', label: t('Password'), type: 'password', autocomplete: 'new-password' }
const namespaceField = () => ({ name: 'namespace', label: t('Namespace'), options: namespaceOptions() })

const createUser = () => openDialog({
  title: t('Create user'), action: t('Create'),
  fields: [{ name: 'username', label: t('Username'), autocomplete: 'off' }, password,
    { name: 'admin', label: t('Type'), options: [{ value: 'false', label: t('user or application') }, { value: 'true', label: t('administrator (full access)') }] },
    { ...namespaceField(), when: isRegular },
    ...actionFields(isRegular, { config: { dubbo: t('Dubbo: read all, write the groups mapping and dubbo') } })],
  run: ({ username, password, admin, ...values }) => {
    const granted = permissionsOf(values)
    if (!granted.length) return send('POST', users, { username, password, admin })
    return send('POST', 'v1/auth/accounts', { username, password, permissions: JSON.stringify(granted) })
  },
})

export const changePassword = username => openDialog({
  title: t('New password for {user}', { user: username }), action: t('Save'), fields: [password],
  text: t('Applications that log in as this user need the new password: at once for an administrator, otherwise before their token expires.'),
  run: ({ password }) => send('PUT', users, { username, newPassword: password }),
})

const revokeTokens = ({ username }) => openDialog({
  title: t('Revoke all tokens of {user}?', { user: username }), danger: true, action: t('Revoke'),
  text: t('Its applications lose access until you restart them. The password stays valid: if it has leaked, change it first.'),
  run: () => send('DELETE', 'v1/auth/tokens', { username }),
})

const removeUser = ({ username }) => openDialog({
  title: t('Delete {what}?', { what: username }), danger: true, action: t('Delete'), text: t('Applications that log in as this user lose access immediately.'),
  run: () => send('DELETE', users, { username }),
})

const bindRole = ({ username }, bindings) => openDialog({
  title: t('Bind a role to {user}', { user: username }), action: t('Save'),
  fields: [{ name: 'role', label: t('Role'), suggestions: [admin, ...rolesIn(bindings)], autocomplete: 'off',
    hint: t('Existing roles: {roles}', { roles: [admin, ...rolesIn(bindings)].join(', ') }) }],
  text: /^OIDC_.*_[a-z2-7]{16}$/.test(username) &&
    t('This role stays until you remove it, whatever the provider claims.'),
  run: ({ role }) => send('POST', roles, { username, role, admin: role === admin }),
})

const unbindRole = ({ username, role }) => openDialog({
  title: t('Remove role {role} from {user}', { role, user: username }), danger: true, action: t('Remove'),
  run: () => send('DELETE', roles, { username, role }),
})

async function addPermission() {
  const title = t('Add permission'), names = rolesIn(await getAll(roles)) // the page may lack a role that was just bound
  if (names.length === 0) return openDialog({ title, text: t('A permission belongs to a role. Bind a role to a user first.') })
  const options = [{ value: '', label: t('Choose a role') }, ...names.map(role => ({ value: role, label: role }))]
  openDialog({ title, action: t('Save'), fields: permissionFields(options), run: grant })
}

const permissionFields = roleOptions => [
  { name: 'role', label: t('Role'), options: roleOptions, required: true }, namespaceField(),
  { name: 'group', label: t('Group'), value: '*' },
  { name: 'name', label: t('Service name or Data ID'), value: '*', hint: t('* is the only wildcard. Regular expressions do not work.') },
  ...actionFields(),
]

async function grant({ role, ...values }) {
  const granted = permissionsOf(values)
  if (!granted.length) throw new UserError(t('Choose at least one kind of access.'))
  for (const p of granted) await send('POST', permissions, { role, ...p })
}

const removePermission = p => openDialog({
  title: t('Remove this permission?'), ns: namespaceOf(p), text: `${p.role}: ${p.resource}`, danger: true, action: t('Remove'),
  body: html`<h3>${t('Allows')}</h3><${Allows} of=${p} />`,
  run: () => send('DELETE', permissions, p),
})
