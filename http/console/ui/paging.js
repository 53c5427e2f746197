// Lists with several pages. The URL has the page number and the page size.
import { html, Table } from './ui.js'
import { t } from './i18n.js'
import { currentRoute, link, updateQuery } from './router.js'

const pageSizes = [10, 20, 50, 100, 200]
const maxPage = 1_000_000 // the server multiplies it by the page size

// pageSize returns the size in the URL, or else the list's usual one.
export function pageSize(usual) {
  const size = Number(currentRoute().query.size)
  return pageSizes.includes(size) ? size : usual
}

// pageNumber returns the existing page that is nearest to the one in the URL, which may be outdated or mistyped.
function pageNumber(count, size, param = 'page') {
  const wanted = Number.parseInt(currentRoute().query[param]) || 1
  return Math.max(1, Math.min(wanted, Math.ceil(count / size), maxPage))
}

// loadPage returns the result of load({pageNo, pageSize}) for the page that Pagination shows as the current one.
// The result has the length of the whole list in count or totalCount.
export async function loadPage(usual, load) {
  const size = pageSize(usual), wanted = pageNumber(Infinity, size)
  const result = await load({ pageNo: wanted, pageSize: size })
  const existing = pageNumber(result.count ?? result.totalCount, size)
  return existing < wanted ? load({ pageNo: existing, pageSize: size }) : result
}

// scrollToList shows the start of the list above a pagination control.
export function scrollToList({ currentTarget: control }) {
  const isAbove = list => list.compareDocumentPosition(control) & Node.DOCUMENT_POSITION_FOLLOWING
  const list = [...document.querySelectorAll('main :is(.table, .events)')].findLast(isAbove)
  if (list?.getBoundingClientRect().top < 0) list.scrollIntoView()
}

// PageSize selects the page size. onChange gets the new one.
export const PageSize = ({ size, onChange }) => html`<label class="filter">${t('Per page')}<select onChange=${e => onChange(Number(e.target.value))}>
  ${pageSizes.map(n => html`<option value=${n} selected=${n === size}>${n}</option>`)}</select></label>`

// PagedTable is a Table of one page of its rows. Each on a page needs a param of its own.
export function PagedTable({ rows, param, ...table }) {
  const usual = 50, size = pageSize(usual), now = pageNumber(rows.length, size, param)
  return html`<${Table} ...${table} rows=${rows.slice((now - 1) * size, now * size)} />
    <${Pagination} count=${rows.length} size=${usual} param=${param} />`
}

// Pagination moves through a list. size is its usual page size, and param the query parameter with the page number.
export function Pagination({ count, size: usual, param = 'page' }) {
  const { page, query } = currentRoute(), size = pageSize(usual)
  const now = pageNumber(count, size, param), last = Math.ceil(count / size)
  if (count <= Math.min(size, usual)) return null
  const linkTo = to => link(page, { ...query, [param]: to })
  const step = (to, text, off) => off
    ? html`<span class="button off" role="link" aria-disabled="true">${text}</span>`
    : html`<a class="button" href=${linkTo(to)} onClick=${scrollToList}>${text}</a>`
  const jump = event => {
    event.preventDefault()
    location.hash = linkTo(event.target.elements.to.valueAsNumber)
    event.target.reset()
    scrollToList(event)
  }
  const resize = to => updateQuery({ size: to, [param]: Math.floor((now - 1) * size / to) + 1 }) // the first row stays in view
  return html`<nav class="pages" aria-label=${t('Pagination')}>
    <div>${step(now - 1, t('Previous'), now <= 1)}<span>${t('Page {now} of {last}', { now, last })}</span>${step(now + 1, t('Next'), now >= last)}</div>
    ${last > 2 && html`<form class="filter" onSubmit=${jump}><label class="filter">${t('Go to page')}
      <input name="to" type="number" min="1" max=${last} required /></label><button>${t('Go')}</button></form>`}
    <${PageSize} size=${size} onChange=${resize} /></nav>`
}
