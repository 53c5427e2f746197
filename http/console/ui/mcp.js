import { html, Table, Badge, Filter, trimmed } from './ui.js'
import { Pagination, loadPage } from './paging.js'
import { link } from './router.js'
import { t, time } from './i18n.js'
import { get } from './api.js'
import { Section } from './client.js'
import { sortedByAddress } from './addresses.js'

const path = 'v3/console/ai/mcp', size = 20

export const title = ({ name }) => name ?? t('MCP servers')
export const namespaced = 'ai'
export { hasMCPServers as inMenu } from './access.js'

export function load({ name, ...query }, signal) {
  const { ns, version, q } = trimmed(query)
  const read = async (route, params) => (await get(route, { namespaceId: ns, ...params }, signal)).data
  if (name) return read(path, { mcpName: name, version })
  return loadPage(size, page => read(`${path}/list`, { mcpName: q, search: 'blur', ...page }))
}

export const view = (data, query) => data.pageItems ? list(data) : server(data, query)

const state = enabled => enabled === false && html` <${Badge} kind="warn">${t('disabled')}<//>`

const stopped = () => html` <${Badge} kind="bad">${t('stopped')}<//>`

// parameters lists the properties of a tool's JSON schema, which the server has not validated.
function parameters({ inputSchema: schema }) {
  const all = Object.entries(schema?.properties ?? {}), required = [schema?.required].flat()
  const texts = (...list) => list.flat().filter(text => typeof text === 'string').join(' · ')
  return all.length === 0 ? '–' : html`<ul>${all.map(([name, p]) =>
    html`<li><span class="code">${name}</span> <small>${texts(p?.type, required.includes(name) && t('required'), p?.description)}</small></li>`)}</ul>`
}

const list = ({ totalCount, pageItems }) => html`
  <div class="filters"><${Filter} name="q" label=${t('Name')} /></div>
  ${totalCount ? html`<${Table} label=${t('MCP servers')} rows=${pageItems} name=${s => s.id} columns=${[
    { head: t('Name'), cell: s => html`<span><a href=${link('mcp', { name: s.name })}>${s.name}</a>${s.stopped && stopped()}</span>` },
    { head: t('Description'), cell: s => s.description },
    { head: t('Protocol'), cell: s => s.protocol },
    { head: t('Version'), cell: s => [s.version, state(s.enabled)] },
  ]} /><${Pagination} count=${totalCount} size=${size} />` : html`<p class="muted">${t('none')}</p>`}`

function server(s, { name }) {
  return html`
    ${s.description && s.description !== name && html`<p>${s.description}</p>`}
    <dl class="properties">
      <div><dt>${t('Version')}</dt><dd>${s.version}${state(s.enabled)}${s.protocol !== 'stdio' && s.backendEndpoints?.length === 0 && stopped()}</dd></div>
      <div><dt>${t('Protocol')}</dt><dd>${s.protocol ?? '–'}</dd></div>
      ${s.frontProtocol && s.frontProtocol !== s.protocol && html`<div><dt>${t('Protocol for clients')}</dt><dd>${s.frontProtocol}</dd></div>`}</dl>
    ${s.protocol !== 'stdio' && html`<${Section} name=${JSON.stringify} head=${t('Endpoints')} rows=${sortedByAddress(s.backendEndpoints ?? [], e => `${e.address}:${e.port}`)}
      none=${s.backendEndpoints ? t('none') : t('no access')} columns=${[
      { head: t('Address'), cell: e => html`<span class="code">${e.address}:${e.port}${e.path}</span>` },
    ]} />`}
    <${Section} name=${JSON.stringify} head=${t('Tools')} rows=${s.toolSpec?.tools?.filter(Boolean) ?? []} none=${t('none')} columns=${[
      { head: t('Name'), cell: tool => html`<span class="code">${String(tool.name)}</span>${state(s.toolSpec.toolsMeta?.[tool.name]?.enabled)}` },
      { head: t('Description'), cell: tool => String(tool.description ?? '–') },
      { head: t('Parameters'), cell: parameters },
    ]} />
    <${Section} name=${JSON.stringify} head=${t('Versions')} rows=${s.allVersions.toReversed()} columns=${[
      { head: t('Version'), cell: v => html`<a href=${link('mcp', { name, version: v.version })}>${v.version}</a>` },
      { head: t('Released'), cell: v => html`${v.release_date && time(v.release_date)} ${v.is_latest && html`<${Badge} kind="ok">${t('latest')}<//>`}` },
    ]} />`
}
