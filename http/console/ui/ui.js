// The few components that all pages are made of.
import { h, render, Component, createRef } from './vendor/preact.js'
import htm from './vendor/htm.js'
import { t } from './language.js'
import { session } from './api.js'
import { here, link, narrow, toSignIn } from './address.js'

export { render, Component }
export const html = htm.bind(h)

const kind = column => column.number ? 'number' : column.narrow ? 'narrow' : ''

// Table shows rows; on a phone each row becomes a card. A column is {head, cell, number, narrow}.
export function Table({ label, columns, rows, name }) {
  return html`<div class="table"><table aria-label=${label}>
    <thead><tr>${columns.map(c => html`<th scope="col" class=${kind(c)}>${c.head}</th>`)}</tr></thead>
    <tbody>${rows.map(row => html`<tr key=${name(row)}>${columns.map(c => html`
      <td class=${kind(c)} data-head=${typeof c.head === 'string' ? c.head : ''}>${c.cell(row)}</td>`)}</tr>`)}</tbody>
  </table></div>`
}

// Badge is a state in a word: ok, warn, bad, or none of these.
export const Badge = ({ kind = '', children }) => html`<span class="badge ${kind}">${children}</span>`

// Empty says how to begin where there is nothing yet.
export const Empty = ({ title, children }) => html`<div class="empty"><h2>${title}</h2>${children}</div>`

// Pages leads through a long list.
export function Pages({ count, size }) {
  const { page, query } = here()
  const now = Number(query.page ?? 1), last = Math.ceil(count / size)
  if (last < 2) return null
  const step = (to, text, off) => off ? html`<span class="button off" role="link" aria-disabled="true">${text}</span>` : html`<a class="button" href=${link(page, { ...query, page: to })}>${text}</a>`
  return html`<nav class="pages" aria-label=${t('Password')}>
    ${step(now - 1, t('Previous'), now <= 1)}<span>${t('Page {now} of {last}', { now, last })}</span>${step(now + 1, t('Next'), now >= last)}</nav>`
}

// Filter is a field that narrows the page while one types.
export const Filter = ({ name, label }) => html`<label class="filter">${label}
  <input type="search" value=${here().query[name] ?? ''} onInput=${e => narrow({ [name]: e.target.value })} /></label>`

// Choice is a choice that narrows the page: options are [value, text], the first one is what an address without it means.
export const Choice = ({ name, label, options }) => html`<label class="filter">${label}<select onChange=${e => narrow({ [name]: e.target.value })}>${options.map(([value, text]) =>
  html`<option value=${value} selected=${value === (here().query[name] ?? options[0][0])}>${text}</option>`)}</select></label>`

// Check is the same with a yes or no.
export const Check = ({ name, label }) => html`<label class="check"><input type="checkbox" checked=${here().query[name] === 'true'} onChange=${e => narrow({ [name]: e.target.checked ? 'true' : '' })} />${label}</label>`

// Command is something to copy into a terminal.
export class Command extends Component {
  state = { copied: false }
  text = createRef()
  copy = async () => {
    // Browsers have a clipboard only on localhost and with TLS; elsewhere the old way works.
    const at = getSelection()
    at.selectAllChildren(this.text.current)
    if (navigator.clipboard) await navigator.clipboard.writeText(this.props.children)
    else document.execCommand('copy')
    this.setState({ copied: true })
  }
  render({ children }, { copied }) {
    return html`<div class="command"><pre tabindex="0"><code ref=${this.text}>${children}</code></pre>
      <button onClick=${this.copy}>${copied ? t('Copied') : t('Copy')}</button></div>`
  }
}

// Problem shows what went wrong and what to do.
export function Problem({ error }) {
  if (error.status !== 403 || session()) {
    return html`<div class="problem" role="alert"><p>${error.message}</p>
      ${error.status === 403 && html`<p>${t('You are logged in as {user}, who does not have permission to do this.', { user: session().user })}</p>`}</div>`
  }
  return html`<div class="problem" role="alert"><p>${t('Administrator access is required.')} <a href=${toSignIn()}>${t('Log in')}</a></p>
    <p>${t('Or open http://localhost:{port}/nacos/ on the server host, where no login is required. You can also create the first administrator there:', { port: location.port || 80 })}
      <code> nactor user create nacos --admin</code></p></div>`
}
