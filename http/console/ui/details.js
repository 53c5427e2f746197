// The details of a config: everything that is stored with its content.
import { html, Table } from './ui.js'
import { t } from './i18n.js'

// param is a detail's name in a publication, and field its name in a config if that differs.
const details = () => [
  { param: 'type', label: t('Format') },
  { param: 'appName', label: t('Application') },
  { param: 'config_tags', field: 'configTags', label: t('Tags') },
  { param: 'desc', label: t('Description') },
  { param: 'use', label: 'use' },
  { param: 'effect', label: 'effect' },
  { param: 'schema', label: 'schema' },
]

// tagList returns typed tags as the server splits them. It knows no Chinese commas, so a stored tag may contain
// them. Such a tag is kept whole.
export function tagList(typed, stored) {
  const kept = new Set(stored?.split(','))
  return typed.split(',').map(tag => kept.has(tag.trim()) ? tag : tag.replace(/\s*[，、]\s*/g, ',')).join()
}

// searchedTags returns the tags that typed tags may stand for.
export const searchedTags = typed => [...new Set([tagList(typed), typed])].join()

// ChangedDetails is the short form of DetailChanges. It takes the server's list of {name, old, new}.
export const ChangedDetails = ({ list }) => html`<ul class="details">${list.map(change => html`
  <li><span class="muted">${details().find(d => d.param === change.name)?.label ?? change.name}:</span> ${change.old || '–'} → ${change.new}</li>`)}</ul>`

// DetailChanges lists the details that a publication with params changes. An omitted parameter changes nothing.
export function DetailChanges({ config, params }) {
  const rows = details()
    .map(({ param, field = param, label }) => ({ label, before: config?.[field] ?? '', after: params[param] }))
    .filter(({ before, after }) => after != null && after !== before)
  return rows.length > 0 && html`
    <h3>${t('Details that change')}</h3>
    <${Table} label=${t('Details that change')} rows=${rows} name=${row => row.label} columns=${[
      { head: t('Name'), cell: row => row.label },
      { head: t('Before'), cell: row => row.before || '–' },
      { head: t('After'), cell: row => row.after || '–' },
    ]} />
  `
}
