// An operator's override of an instance.
import { html } from './ui.js'
import { t, time } from './i18n.js'
import { send, UserError } from './api.js'

export const removeOverride = params => send('DELETE', 'v1/ns/instance/override', params)

export const keptUntil = i => t('drain kept until {time}', { time: time(i.keptUntil) })

const state = enabled => (enabled ? t('online') : t('offline'))

// Override lists what an operator has set, and what the application has registered instead.
export function Override({ of: i }) {
  const { override, registered } = i
  const item = (set, value) => html`<li>${set} <small>${t('(registered: {value})', { value })}</small></li>`
  return html`<ul class="override">
    ${'enabled' in override && item(state(override.enabled), state(registered.enabled))}
    ${i.newPort && html`<li>${t('its host is drained')}</li>`}
    ${i.keptUntil && html`<li>${keptUntil(i)}</li>`}
    ${'weight' in override && item(`${t('Weight')} ${override.weight}`, registered.weight)}
    ${Object.entries(override.metadata).map(([k, v]) => item(`${k}=${v}`, registered.metadata[k] ?? '–'))}</ul>`
}

// operatorMetadata returns the part of an instance's edited metadata that belongs in its override, as JSON.
export function operatorMetadata(i, json) {
  const registered = (i.registered ?? i).metadata, edited = JSON.parse(json)
  const deleted = Object.keys(registered).filter(k => !Object.hasOwn(edited, k))
  if (deleted.length > 0) {
    throw new UserError(t('A key that the application has registered cannot be deleted here: {keys}. Give it another value, or remove it in the application.',
      { keys: deleted.join(', ') }))
  }
  const isSet = ([k, v]) => v !== registered[k] || v === i.override?.metadata[k]
  return JSON.stringify(Object.fromEntries(Object.entries(edited).filter(isSet)))
}
