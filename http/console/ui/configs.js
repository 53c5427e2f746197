// Configurations: the list, and what can be done with several of them.
import { html, Empty, Pages, Filter } from './ui.js'
import { here, link } from './address.js'
import { ask, Act } from './form.js'
import { Selection } from './selection.js'
import { t, number } from './language.js'
import { get, send } from './api.js'
import { save, bring } from './archive.js'
import { clone } from './clone.js'

const size = 20

export const path = 'v1/cs/configs'
export const title = () => t('Configurations')
export const serves = 'config'
export const inNamespace = true

// part searches for a part of a name; the server knows * as any text.
const part = text => text ? `*${text}*` : ''

const searched = ({ q, group, tag, app, text }) => ({ dataId: part(q), group: part(group), config_tags: tag ?? '', appName: app ?? '', config_detail: part(text) })

export const load = ({ page = 1, ...query }, signal) => get(path, {
  search: query.q || query.group ? 'blur' : 'accurate', ...searched(query), tenant: query.ns ?? '', pageNo: page, pageSize: size }, signal)

export function view({ totalCount, pageItems }, query) {
  const ns = query.ns ?? ''
  const add = html`<span class="actions">${totalCount > 0 && html`<${Act} run=${() => save(ns, searched(query))}>${t('Export')}<//>`}
    <button onClick=${() => bring(ns)}>${t('Import…')}</button><button onClick=${create}>${t('Create configuration')}</button></span>`
  if (!totalCount && !Object.values(searched(query)).some(Boolean)) return html`<${Empty} title=${t('No configurations yet')}>
    <p>${t('Clients read a configuration by Data ID and group, and are notified when it changes.')}</p><p>${add}</p><//>`
  return html`<div class="filters"><${Filter} name="q" label=${t('Data ID')} /><${Filter} name="group" label=${t('Group')} /><${Filter} name="tag" label=${t('Tag')} />
      <${Filter} name="app" label=${t('Application')} /><${Filter} name="text" label=${t('Content')} />${add}</div>
    ${totalCount ? html`<${Selection} key=${ns} label=${t('Configurations')} rows=${pageItems} name=${c => c.id} called=${c => c.dataId} columns=${[
      { head: t('Data ID'), cell: c => html`<a href=${link('config', { group: c.group, name: c.dataId })}>${c.dataId}</a>` },
      { head: t('Group'), cell: c => c.group },
      { head: t('Format'), cell: c => c.type || '–' },
      { head: t('Application'), cell: c => c.appName || '–' },
    ]} actions=${(chosen, clear) => html`<${Act} run=${() => clone(chosen, ns, clear)}>${t('Clone…')}<//>
      <${Act} run=${() => save(ns, {}, chosen.map(c => c.id).join())}>${t('Export')}<//>
      <button onClick=${() => remove(chosen, clear)}>${t('Delete…')}</button>`} />
      <p class="quiet">${t('Total: {count}', { count: number(totalCount) })}</p><${Pages} count=${totalCount} size=${size} />`
      : html`<p>${t('No matching configurations. Tag and application must match exactly.')}</p>`}`
}

const create = () => ask({
  title: t('Create configuration'), action: t('Continue'),
  fields: [{ name: 'name', label: t('Data ID'), hint: t('The file extension sets the format. Example: {example}', { example: 'orders.yaml' }) }, { name: 'group', label: t('Group'), value: 'DEFAULT_GROUP' }],
  run: values => { location.hash = link('config', { ns: here().query.ns, ...values }) },
})

const remove = (chosen, clear) => ask({
  title: t('Delete {n} configurations?', { n: chosen.length }), danger: true, action: t('Delete'),
  text: t('Clients can no longer read these configurations. Their content remains in the history.'),
  body: html`<ul class="names" tabindex="0" aria-label=${t('Configurations')}>${chosen.map(c => html`<li>${c.group} / ${c.dataId}</li>`)}</ul>`,
  run: async () => {
    await send('DELETE', path, { delType: 'ids', ids: chosen.map(c => c.id).join() })
    clear()
  },
})
