// Metadata of services, clusters and instances: string key-value pairs.
import { html } from './ui.js'
import { t } from './i18n.js'
import { UserError } from './api.js'

export const Metadata = ({ of }) => Object.keys(of ?? {}).length
  ? html`<ul class="metadata">${Object.entries(of).map(([k, v]) => html`<li><b>${k}</b> ${v}</li>`)}</ul>` : html`<span class="muted">–</span>`

export const metadataField = of => ({ name: 'metadata', label: t('Metadata'), type: 'long', value: JSON.stringify(of ?? {}, null, 2), hint: t('A JSON object with string values. Example: {example}', { example: '{"zone": "a"}' }) })

// readMetadata validates the input before it is sent, because the server would silently convert
// numbers to strings.
export function readMetadata(text) {
  let of
  try {
    of = JSON.parse(text || '{}')
  } catch (error) {
    throw new UserError(t('Invalid JSON in metadata: {why}', { why: error.message }))
  }
  if (of === null || typeof of !== 'object' || Array.isArray(of) || Object.values(of).some(v => typeof v !== 'string')) {
    throw new UserError(t('Metadata must be a JSON object with string values.'))
  }
  return JSON.stringify(of)
}
