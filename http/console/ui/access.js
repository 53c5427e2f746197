// What the user may do, so that pages offer nothing else. The server still checks every request.
import { get, nullIfUnavailable, session, endSession } from './api.js'

let access = { admin: session()?.admin ?? true, permissions: [{ resource: '*:*:*', action: 'rw' }] } // until the server says otherwise

export async function loadAccess(signal) {
  const token = session()?.token
  try {
    access = (await nullIfUnavailable(get('v1/console/access', {}, signal)))?.data ?? access
  } catch (error) {
    if (error.status === 403) endSession(token) // every user may read this, so the user has been deleted
    throw error
  }
}

export const isAdmin = () => access.admin

export const usesDatabase = () => access.database

export const hasMCPServers = () => access.mcp === true

// portsWithTLS returns {http, grpc}.
export const portsWithTLS = () => ({ http: access.https === true, grpc: access.grpcTls === true })

// installationOf returns a node's { home, scripts }, if it has reported them. Only administrators get them.
export const installationOf = id => access.installations?.[id]

// getAsAdmin fetches an admin-only resource, or returns fallback: the server would log a denial.
export const getAsAdmin = (path, signal, fallback) => isAdmin() ? get(path, {}, signal) : fallback

const matches = (pattern, text) => new RegExp(`^${pattern.split('*').map(part => part.replace(/[.+?^${}()|[\]\\]/g, String.raw`\$&`)).join('.*')}$`).test(text)

// covers reports whether a permission's resource can match services (kind 'naming'), configs or MCP servers ('ai').
export function covers(resource, kind) {
  const name = resource.split(':').slice(2).join(':')
  return !['naming', 'config', 'ai'].some(other => other !== kind && name.startsWith(other))
}

const writable = () => access.permissions.filter(p => p.action.includes('w')).map(p => p.resource.replace(/^(?=:)/, 'public'))

export const mayUse = kind => access.permissions.some(p => covers(p.resource, kind))

// mayList reports whether the user may read something of a kind in a namespace.
export const mayList = (kind, ns) => access.permissions.some(p =>
  p.action.includes('r') && covers(p.resource, kind) && matches(p.resource.split(':')[0] || 'public', ns || 'public'))

// namedNamespaces returns the namespaces that the user's permissions spell out. They need not have been created.
export const namedNamespaces = () => access.permissions.map(p => p.resource.split(':')[0]).filter(ns => !ns.includes('*'))

export const mayCreate = (kind, ns) => writable().some(r => covers(r, kind) && matches(r.split(':')[0], ns || 'public'))
const mayWrite = (kind, ns, group, name) => writable().some(r => matches(r, `${ns || 'public'}:${group || 'DEFAULT_GROUP'}:${kind}/${name}`))
export const mayWriteConfig = key => mayWrite('config', key.tenant, key.group, key.dataId)
// The server imports and clones only for a user who may write all configs of the namespace.
export const mayImport = ns => mayWrite('config', ns, '*', '*')
export const mayWriteService = key => mayWrite('naming', key.namespaceId, key.groupName, key.serviceName)
