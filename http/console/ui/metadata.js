// Metadata of services, clusters and instances: names with texts.
import { html } from './ui.js'
import { t } from './language.js'
import { Failure } from './api.js'

export const Metadata = ({ of }) => Object.keys(of ?? {}).length
  ? html`<ul class="metadata">${Object.entries(of).map(([k, v]) => html`<li><b>${k}</b> ${v}</li>`)}</ul>` : html`<span class="quiet">–</span>`

export const metadataField = of => ({ name: 'metadata', label: t('Metadata'), type: 'long', value: JSON.stringify(of ?? {}, null, 2), hint: t('A JSON object with string values. Example: {example}', { example: '{"zone": "a"}' }) })

// readMetadata checks what was typed before it is sent: the server takes numbers for texts.
export function readMetadata(text) {
  let of
  try {
    of = JSON.parse(text || '{}')
  } catch (error) {
    throw new Failure(t('Invalid JSON in metadata: {why}', { why: error.message }))
  }
  if (of === null || typeof of !== 'object' || Array.isArray(of) || Object.values(of).some(v => typeof v !== 'string')) {
    throw new Failure(t('Metadata must be a JSON object with string values.'))
  }
  return JSON.stringify(of)
}
