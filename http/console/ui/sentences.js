// Events as sentences. Kinds and causes of later releases appear by their names.
import { html } from './ui.js'
import { link } from './router.js'
import { t, time, number } from './i18n.js'
import { translateMessage } from './server-texts.js'
import { namespaceId, namespaceLabel } from './namespace.js'
import { sentence } from './plan.js'
import { Client } from './clients.js'
import { hostOf } from './addresses.js'

const code = text => html`<span class="code">${text}</span>`
const client = address => html`<${Client} ip=${hostOf(address)}>${address}<//>`
const clients = list => html`<span>${list.map((address, i) => [i > 0 && ', ', client(address)])}</span>`

function resource({ namespace, group, service, dataId }) {
  const name = service ?? dataId
  return name && html`<a href=${link(service ? 'service' : 'config', { ns: namespaceId(namespace), group, name })}>${name}</a>`
}

// Each function returns one sentence or several. v has the parts that many of them share.
const happenings = {
  __proto__: null,
  'instance.registered': (e, v) => [t('Instance {instance} of {what} was registered.', v),
    e.drained && t('A drain keeps it offline until its host is brought online.')],
  'instance.changed': (e, v) => [t('Instance {instance} of {what} was changed.', v),
    e.changed?.includes('weight') && t('Its weight went from {before} to {after}.', { before: e.previousWeight, after: e.weight }),
    e.changed?.includes('metadata') && t('It has new metadata.')],
  'instance.offline': (e, v) => [t('Instance {instance} of {what} was taken offline.', v)],
  'instance.online': (e, v) => [t('Instance {instance} of {what} was brought online.', v)],
  'instance.unhealthy': (e, v) => [t('Instance {instance} of {what} turned unhealthy.', v)],
  'instance.healthy': (e, v) => [t('Instance {instance} of {what} recovered.', v)],
  'instance.removed': (e, v) => [t('Instance {instance} of {what} was removed.', v)],
  'instance.hidden': (e, v) => [t('Instance {instance} of {what} in cluster {cluster} was hidden.', { ...v, cluster: e.cluster })],
  'instance.shown': (e, v) => [t('Instance {instance} of {what} in cluster {cluster} is listed again.', { ...v, cluster: e.cluster })],
  'instance.override-inferred': (e, v) => [t('Instance {instance} of {what} keeps what Nacos listed, as an inferred override: {fields}.', { ...v, fields: e.changed?.join(', ') ?? '' })],
  'config.published': (e, v) => [publication(e, v), e.md5 === e.previousMd5 && t('The content is the same.')],
  'config.removed': (e, v) => [e.gray ? t('Gray release {gray} of {what} ended.', v) : t('Configuration {what} was deleted.', v)],
  'delivery.service': (e, v) => delivery(e, t('A change of {what} reached {delivered} of {all} subscribers.', v)),
  'delivery.config': (e, v) => delivery(e, t('A change of {what} reached {delivered} of {all} listeners.', v)),
  'rollout.proposed': (e, v) => [t('A change of {what} was proposed.', v)],
  'rollout.started': (e, v) => [t('A rollout of {what} started.', v), step(e)],
  'rollout.step': (e, v) => [t('The rollout of {what} went on.', v), step(e)],
  'rollout.paused': (e, v) => [t('The rollout of {what} was paused.', v)],
  'rollout.resumed': (e, v) => [t('The rollout of {what} was resumed.', v), step(e)],
  'rollout.finished': (e, v) => [e.params?.steps ? t('The rollout of {what} finished.', v) : t('A proposal for {what} was published.', v)],
  'rollout.rolled-back': (e, v) => [t('The rollout of {what} was rolled back automatically.', v)],
  'rollout.aborted': (e, v) => [t('The rollout of {what} was aborted.', v)],
  'rollout.stopped': (e, v) => [t('The rollout of {what} was stopped.', v)],
  'rollout.rejected': (e, v) => [e.params?.withdrawn ? t('A proposal for {what} was withdrawn.', v) : t('A proposal for {what} was rejected or withdrawn.', v)],
  'node.started': (e, v) => [t('Node {member} started with Nactor {version}.', { ...v, version: e.version })],
  'node.stopped': (e, v) => [t('Node {member} stopped.', v)],
  'node.ready': (e, v) => [t('Node {member} is ready.', v)],
  'node.unready': (e, v) => [t('Node {member} turned unready.', v)],
  'node.joined': (e, v) => [t('Node {member} joined the cluster.', v)],
  'node.left': (e, v) => [t('Node {member} left the cluster.', v)],
  'node.lost': (e, v) => [t('Node {member} was lost: it stopped responding.', v)],
  'node.overloaded': (e, v) => [e.cause === 'memory' ? t('Node {member} is overloaded: memory is short.', v)
    : t('Node {member} is overloaded: requests have to wait.', v), heaviest(e)],
  'node.overload-ended': (e, v) => [e.cause === 'memory' ? t('Node {member} has enough memory again.', v)
    : t('Node {member} keeps up with its requests again.', v), t('Rejected requests and connections: {n}.', { n: number(e.count ?? 0) }), heaviest(e)],
  'node.database-restoring': (e, v) => [t('Node {member} serves its local copy: the database is being restored.', v)],
  'node.configs-vanished': (e, v) => [t('Node {member} still serves configs or users that have vanished from the database: {n}.', { ...v, n: number(e.count ?? 0) })],
  'node.database-settled': (e, v) => [t('Node {member} follows the database again.', v)],
  'upgrade.switched': e => [t('The cluster switched to the data model {model}.', { model: e.dataModel })],
  'upgrade.double-write-closed': () => [t('Double write was turned off.')],
  'upgrade.loss-accepted': e => [t('The loss of instances in the switch to 2.0 was accepted: {n}.', { n: number(e.count) })],
  'webhook.dropped': (e, v) => [t('Events that could not be sent to {target}: {n}.', { target: code(e.params?.target), n: number(e.count) }), e.of && code(e.of), v.what],
  'admin.change': administration,
  'admin.request': e => [t('Request: {request}', { request: code(e.request) })],
  'request.failed': e => [t('A request failed with status {status}: {request}', { status: e.status, request: code(e.request) })],
  'request.denied': e => [t('A request was denied: {request}', { request: code(e.request) })],
  'bulk.change': e => [bulkChange(e.cause, { n: number(e.count ?? 0) }), e.others && t('Other changes: {n}.', { n: number(e.others) })],
  'events.omitted': (e, v) => [t('Events that were not kept: {n}.', { n: number(e.count) }), e.of && code(e.of), v.what],
}

const step = ({ params: p }) => p?.steps && t('Step {step} of {steps}; canaries: {n}.', { step: p.step, steps: Number(p.steps) + 1, n: p.clients })

const share = ({ user, address, percent }) => [user && `${user} @ `, client(address), ` (${percent}%)`]
const heaviest = e => e.heaviest && t('Heaviest clients: {clients}.', { clients: html`<span>${e.heaviest.map((s, i) => [i > 0 && ', ', share(s)])}</span>` })

function bulkChange(cause, v) {
  if (cause === 'restore') return t('Configurations restored from a backup: {n}.', v)
  return cause === 'clone' ? t('Configurations cloned: {n}.', v) : t('Configurations imported: {n}.', v)
}

function publication(e, v) {
  if (e.gray) return t('Gray release {gray} of {what} was published.', v)
  if (e.cause === 'rollback') return t('Configuration {what} was rolled back.', v)
  return e.previousMd5 ? t('Configuration {what} was published.', v) : t('Configuration {what} was created.', v)
}

function delivery({ subscribers = 0, delivered = 0, undelivered = [], slowest, slowestMs = 0 }, summary) {
  const unnamed = subscribers - delivered - undelivered.length
  return [summary, undelivered.length > 0 && t('Never confirmed by {clients}.', { clients: clients(undelivered) }),
    unnamed > 0 && t('Others that never confirmed it: {n}.', { n: number(unnamed) }),
    slowest && t('The slowest was {client}, after {ms} ms.', { client: client(slowest), ms: number(slowestMs) })]
}

const operations = {
  __proto__: null,
  'service.create': v => t('Service {what} was created.', v),
  'service.update': v => t('Service {what} was changed.', v),
  'service.remove': v => t('Service {what} was deleted.', v),
  'cluster.update': v => t('A cluster of {what} was changed.', v),
  'namespace.create': () => t('A namespace was created.'),
  'namespace.update': () => t('A namespace was changed.'),
  'namespace.remove': () => t('A namespace was deleted.'),
  'user.create': () => t('A user was created.'),
  'user.remove': () => t('A user was deleted.'),
  'user.set-password': () => t('A password was changed.'),
  'role.add': () => t('A role was bound.'),
  'role.remove': () => t('A role was unbound.'),
  'permission.add': () => t('A permission was added.'),
  'permission.remove': () => t('A permission was removed.'),
  'switch.set': () => t('A switch was changed.'),
}

const namespaceParams = ['namespaceId', 'tenant'], resourceParams = [...namespaceParams, 'group', 'groupName', 'serviceName', 'dataId']

function administration(e, v) {
  const params = Object.entries(e.params ?? {}).filter(([name]) => !v.what || !resourceParams.includes(name))
    .map(([name, value]) => namespaceParams.includes(name) ? `namespace=${namespaceLabel(value)}` : `${name}=${value}`)
  const summary = e.op in operations ? [operations[e.op](v)] : [code(e.op ?? e.request), v.what]
  return [...summary, params.length > 0 && code(params.join(' '))]
}

const causes = {
  __proto__: null,
  request: () => null,
  rollback: () => null,
  cpu: () => null,
  memory: () => null,
  heartbeat: () => t('A heartbeat arrived.'),
  'heartbeats-missed': e => e.lastHeartbeat ? t('It missed its heartbeats; the last was at {time}.', { time: time(e.lastHeartbeat) }) : t('It missed its heartbeats.'),
  'connection-closed': () => t('Its connection closed.'),
  'node-lost': () => t('The node that held its connection was lost.'),
  'health-check': e => e.kind === 'instance.healthy' ? t('Its health check passed.') : t('Its health check failed.'),
  bridge: () => t('The bridge copied this change.'),
  java: () => t('This change was copied from the Java nodes.'),
  database: () => t('This change was found in the database.'),
  import: () => t('It was imported.'),
  clone: () => t('It was cloned.'),
  restore: () => t('It was restored from a backup.'),
  rollout: e => !isRollout(e) && t('This is part of a rollout.'),
  'rate-limit': () => t('There were too many.'),
  'queue-full': () => t('The node fell behind.'),
  disk: () => t('The disk was full or failed.'),
}

const isRollout = e => e.kind.startsWith('rollout.')

// reason translates the server's words, and quotes a person's.
function reason(e) {
  if (!isRollout(e)) return code(translateMessage(e.reason))
  if (e.kind === 'rollout.proposed') return html`<q>${e.reason}</q>`
  if (e.params?.code !== 'operator') return sentence(e.reason)
  const comment = /: (.*)/s.exec(e.reason)?.[1] // after "aborted by NAME"
  return comment && html`<q>${comment}</q>`
}

function caller({ user, source, cause }) {
  if (['heartbeat', 'connection-closed'].includes(cause)) return null // nobody asked for it
  const named = user && !['(nobody)', '(by address)', '(by cluster key)'].includes(user)
  if (named) return source ? t('Requested by {user} from {source}.', { user, source }) : t('Requested by {user}.', { user })
  return source && t('Requested from {source}.', { source })
}

// describe returns the sentences that say what happened, and why.
export function describe(e) {
  const v = {
    what: resource(e), member: code(e.member), gray: e.gray, delivered: number(e.delivered ?? 0), all: number(e.subscribers ?? 0),
    instance: e.ip && client(`${e.ip.includes(':') ? `[${e.ip}]` : e.ip}:${e.port ?? 0}`),
  }
  return [
    ...happenings[e.kind]?.(e, v) ?? [code(e.kind), v.what, v.instance],
    e.kind !== 'bulk.change' && (e.cause in causes ? causes[e.cause](e) : e.cause && code(e.cause)),
    caller(e),
    e.reason && reason(e),
    e.omitted > 0 && t('Similar events just before it that were not kept: {n}.', { n: number(e.omitted) }),
  ].filter(Boolean)
}

const troubles = ['webhook.dropped', 'instance.unhealthy', 'instance.removed', 'instance.offline', 'instance.hidden', 'node.unready', 'events.omitted', 'request.failed', 'request.denied']

// severity returns the class that marks an event in the list: bad, warn, change, or none.
export function severity(e) {
  if (e.availability === 'lost' || ['node.lost', 'node.overloaded', 'node.configs-vanished', 'rollout.rolled-back'].includes(e.kind)) return 'bad'
  if (troubles.includes(e.kind) || (e.delivered ?? 0) < e.subscribers) return 'warn'
  return /^(config|bulk|rollout|admin|upgrade)\./.test(e.kind) || e.operator ? 'change' : ''
}
