// Components shared by all pages.
import { h, render, Component, createRef } from './vendor/preact.js'
import htm from './vendor/htm.js'
import { t, time } from './i18n.js'
import { session } from './api.js'
import { isAdmin } from './access.js'
import { currentRoute, updateQuery, loginLink } from './router.js'

export { render, Component }
export const html = htm.bind(h)

const kind = column => ['number', 'narrow', 'wide'].find(name => column[name]) ?? ''

// Table renders rows, as cards on a phone. A column is {head, cell, number, narrow, wide, sort}, or false.
// sort is the column's first value for the query parameter sort, in which a leading minus means
// descending. order is the value in effect.
// The wrapper takes the focus, so that a table wider than the page scrolls with the keyboard.
export function Table({ label, columns, rows, name, order }) {
  columns = columns.filter(Boolean)
  const seen = new Map(), keyOf = row => { // rows can share a name, as two protocols on one port do
    const n = name(row)
    return `${seen.set(n, (seen.get(n) ?? 0) + 1).get(n)} ${n}`
  }
  return html`<div class="table" tabindex="0"><table aria-label=${label}>
    <thead><tr>${columns.map(c => c.sort ? html`<${SortHeader} column=${c} order=${order} />` : html`<th scope="col" class=${kind(c)}>${c.head}</th>`)}</tr></thead>
    <tbody>${rows.map(row => html`<tr key=${keyOf(row)}>${columns.map(c => html`
      <td class=${kind(c)} data-head=${typeof c.head === 'string' ? c.head : ''}>${c.cell(row)}</td>`)}</tr>`)}</tbody>
  </table></div>`
}

// SortHeader sorts by its column when it is pressed, and then reverses the order unless the column is oneWay.
function SortHeader({ column: { head, sort, oneWay }, order }) {
  const reversed = sort.startsWith('-') ? sort.slice(1) : `-${sort}`
  const direction = ![sort, reversed].includes(order) ? 'none' : order.startsWith('-') ? 'descending' : 'ascending'
  return html`<th scope="col" aria-sort=${direction}><button class="plain" onClick=${() => updateQuery({ sort: order === sort && !oneWay ? reversed : sort })}>${head}</button></th>`
}

// Badge is a short status label. kind is ok, warn, bad, or empty for neutral.
export const Badge = ({ kind = '', children }) => html`<span class="badge ${kind}">${children}</span>`

// Empty is an empty state that explains how to get started.
export const Empty = ({ title, children }) => html`<div class="empty"><h2>${title}</h2>${children}</div>`

// Filter is a search field that updates a query parameter as the user types.
export const Filter = ({ name, label }) => html`<label class="filter">${label}
  <input type="search" value=${currentRoute().query[name] ?? ''} onInput=${e => updateQuery({ [name]: e.target.value })} /></label>`

// trimmed returns a query without the spaces that pasted texts bring into its filters. The URL keeps them, so
// that a Filter does not drop a space that is being typed.
export const trimmed = query => Object.fromEntries(Object.entries(query).map(([name, value]) => [name, value.trim()]))

// SelectFilter is a dropdown bound to a query parameter. Options are [value, text]; the default is
// fallback, or else the first.
export const SelectFilter = ({ name, label, options, fallback = options[0][0] }) => html`<label class="filter">${label}<select onChange=${e => updateQuery({ [name]: e.target.value })}>${options.map(([value, text]) =>
  html`<option value=${value} selected=${value === (currentRoute().query[name] ?? fallback)}>${text}</option>`)}</select></label>`

// CheckboxFilter is a checkbox bound to a query parameter.
export const CheckboxFilter = ({ name, label }) => html`<label class="check"><input type="checkbox" checked=${currentRoute().query[name] === 'true'} onChange=${e => updateQuery({ [name]: e.target.checked ? 'true' : '' })} />${label}</label>`

// Command shows a command or code snippet with a copy button.
export class Command extends Component {
  state = { copied: false }
  text = createRef()
  copy = async () => {
    // The Clipboard API exists only on localhost and over TLS, and may be denied.
    const at = getSelection()
    at.selectAllChildren(this.text.current)
    await (navigator.clipboard?.writeText(this.props.children) ?? Promise.reject()).catch(() => document.execCommand('copy'))
    this.setState({ copied: true })
  }
  render({ children }, { copied }) {
    return html`<div class="command"><pre><code ref=${this.text}>${children}</code></pre>
      <button onClick=${this.copy}>${copied ? t('Copied') : t('Copy')}</button></div>`
  }
}

// ErrorMessage shows an error and, for a 403, how to get access. retried means that the page repeats the request.
export function ErrorMessage({ error, retried }) {
  const isSilent = retried && error.noResponse
  if (error.status !== 403 || session()) {
    return html`<div class="error" role="alert"><p>${isSilent ? t('This node is not responding. Check that it is running and reachable.') : error.message}</p>${error.details}
      ${isSilent && html`<p>${t('The page retries automatically.')}</p>`}
      ${error.status === 403 && html`<p>${t('You are logged in as {user}, who does not have permission to do this.', { user: session().user })}</p>`}
      ${error.needs && html`<p>${t('Ask an administrator for {permission}.', { permission: error.needs })}</p>`}</div>`
  }
  return html`<div class="error" role="alert"><${AdminLogin} /></div>`
}

// OldData precedes data that could not be updated since a time.
export const OldData = ({ since }) =>
  html`<p class="note" role="status">${t('What follows is from {time}, and may be out of date.', { time: time(since) })}</p>`

const AdminLogin = () => html`<p>${t('Administrator access is required.')} <a href=${loginLink()}>${t('Log in')}</a></p>
  <p>${t('Or open http://localhost:{port}/nacos/ on the server host, where no login is required. You can also create the first administrator there:', { port: location.port || 80 })}
    <code> nactor user create nacos --admin</code></p>`

// AdminOnly shows its children to administrators, and tells those who are not logged in how to become one.
export const AdminOnly = ({ children }) => isAdmin() ? children : !session() && html`<div class="note"><${AdminLogin} /></div>`
