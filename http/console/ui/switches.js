// Switches: cluster-wide settings that can be changed at runtime.
import { html, Table, Badge, AdminOnly } from './ui.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t } from './i18n.js'
import { get, send, nullIfUnavailable } from './api.js'
import { isAdmin } from './access.js'
import { unlessChanged } from './conflict.js'

const path = 'v1/ns/operator/switches'

export const title = () => t('Switches')
export const adminOnly = true

export const load = (_, signal) => get(path, {}, signal)

export const getSwitches = async signal => await nullIfUnavailable(get(path, {}, signal)) ?? {}

// switchWarnings says what the switches that are off keep the server from doing.
export const switchWarnings = ({ healthCheckEnabled, pushEnabled }) => [
  healthCheckEnabled === false && t('The switch check is off: instances that miss heartbeats or fail checks stay healthy.'),
  pushEnabled === false && t('The switch pushEnabled is off: subscribers are not told of changes.'),
].filter(Boolean)

// overrideWarning says what a status override does. The value 'null' is none.
export function overrideWarning(status) {
  if (!status || status === 'null') return null
  const effects = {
    UP: t('The server status is overridden to UP: nodes serve discovery over HTTP even when they are not ready.'),
    READ_ONLY: t('The server status is overridden to READ_ONLY: all nodes reject registrations and heartbeats over HTTP.'),
    WRITE_ONLY: t('The server status is overridden to WRITE_ONLY: all nodes reject service queries over HTTP.'),
  }
  return effects[status] ?? t('The server status is overridden to {status}: all nodes reject service queries, registrations and heartbeats over HTTP.', { status })
}

const onOff = () => [{ value: 'true', label: t('on') }, { value: 'false', label: t('off') }]

// The switches that have an effect. entry is the name used to set one, and field is its name in the
// response if that differs. warning(value) returns what a harmful value does.
const switches = () => [
  { entry: 'pushEnabled', text: t('Push changes to subscribers'), options: onOff() },
  { entry: 'check', field: 'healthCheckEnabled', text: t('Health checks: remove instances that miss heartbeats or fail checks'), options: onOff() },
  { entry: 'healthCheckTimes', field: 'checkTimes', text: t('Consecutive check results needed to change the health of a persistent instance'), min: 1, max: 2 ** 31 - 1 },
  { entry: 'clientBeatInterval', text: t('Client heartbeat interval (ms)'), min: 1000, max: 10_000,
    hint: t('From 1000 to 10000. With a longer interval, a failed instance would get traffic for longer.') },
  { entry: 'lightBeatEnabled', text: t('Lightweight heartbeats (without instance data)'), options: onOff() },
  { entry: 'defaultInstanceEphemeral', text: t('Instances are ephemeral by default'), options: onOff() },
  { entry: 'pushCacheMillis', field: 'defaultPushCacheMillis', text: t('Client polling interval (ms)'), min: 10_000, max: Number.MAX_SAFE_INTEGER },
  { entry: 'overriddenServerStatus', text: t('Server status override'), warning: overrideWarning, options: [
    { value: 'null', label: t('no override') }, ...['UP', 'READ_ONLY', 'WRITE_ONLY', 'DOWN'].map(s => ({ value: s, label: s }))] },
]

export function view(data) {
  const value = s => String(data[s.field ?? s.entry])
  return html`<p>${t('Changes apply to all nodes immediately and persist across restarts.')}</p><${AdminOnly} />
    <${Table} label=${t('Switches')} rows=${switches()} name=${s => s.entry} columns=${[
      { head: t('Description'), cell: s => html`<div>${s.text}<br /><small class="code">${s.entry}</small></div>` },
      { head: t('Value'), cell: s => s.options ? html`<${Badge} kind=${s.warning?.(value(s)) ? 'bad' : { true: 'ok', false: 'warn' }[value(s)]}>${s.options.find(o => o.value === value(s))?.label ?? value(s)}<//>` : value(s) },
      isAdmin() && { head: t('Actions'), cell: s => html`<button onClick=${() => change(s, value(s))}>${t('Change')}</button>` },
    ]} />
    <p>${t('To turn off double write, open Upgrade.')} <a href=${link('upgrade')}>${t('Upgrade')}</a></p>`
}

const change = (s, value) => openDialog({
  title: s.entry, text: s.text,
  summary: ({ value }) => s.warning?.(value) && html`<p class="note" role="alert">${s.warning(value)}</p>`,
  action: ({ value }) => s.warning?.(value) ? t('Save anyway') : t('Save'),
  fields: [{ name: 'value', label: t('Value'), value, ...s.options ? { options: s.options } : { type: 'number', min: s.min, max: s.max, hint: s.hint } }],
  run: unlessChanged(value, async () => String((await get(path))[s.field ?? s.entry]), ({ value }) => send('PUT', path, { entry: s.entry, value })),
})
