// The text of a configuration as it is edited, and how it is published: to all, or first to some.
import { html, Component, Table } from './ui.js'
import { ask, Act } from './form.js'
import { t, time } from './language.js'
import { get, send, Failure } from './api.js'
import { said } from './server-texts.js'
import { path } from './configs.js'
import { Editor, formats, formatOf } from './editor.js'
import { Difference } from './difference.js'

// read returns all that is said of a configuration, and null when there is none.
export const read = async (key, signal) => await get(path, { ...key, show: 'all' }, signal) || null

// publish sends a text with the key that it was encrypted with, if there is one. What is said about the configuration stays.
export const publish = (key, { content, encryptedDataKey }, type, { betaIps, tag } = {}, headers = {}) => send('POST', path, { ...key, content, encryptedDataKey, type, tag }, undefined,
  betaIps ? { ...headers, betaIps: betaIps.replace(/[\s,;，；、]+/g, ',') } : headers) // a header has no letters of a Chinese keyboard

const check = async (type, content, format) => (await send('POST', `${path}/check`, { type, content, format })).data
const checked = ['yaml', 'json', 'xml', 'properties', 'toml']

const faultText = ({ line, reason }, format) => line ? t('Invalid {format} at line {line}: {why}', { line, format: format.toUpperCase(), why: said(reason) })
  : t('Invalid {format}: {why}', { format: format.toUpperCase(), why: said(reason) })

// Draft follows the server until somebody types.
export class Draft extends Component {
  state = {}
  componentDidMount() { this.look() }
  componentDidUpdate() { this.look() }
  componentWillUnmount() { clearTimeout(this.timer) }

  format = () => this.state.type ?? formatOf(this.props.config, this.props.of.dataId)
  text = () => this.state.text ?? this.props.config?.content ?? ''

  // look has the server read the text, once nobody has typed for a moment.
  look() {
    const text = this.text(), format = this.format(), what = `${format} ${text}`
    if (what === this.looked) return
    this.looked = what
    clearTimeout(this.timer)
    if (!text || !checked.includes(format)) return this.state.fault && this.setState({ fault: null })
    this.timer = setTimeout(async () => {
      const fault = await check(format, text).catch(() => ({ right: true })) // it is only a help
      if (what === this.looked) this.setState({ fault: fault.right ? null : fault })
    }, 400)
  }
  goTo = line => {
    const field = this.base.querySelector('textarea'), lines = this.text().split('\n')
    const at = lines.slice(0, line - 1).join('\n').length + (line > 1)
    field.focus()
    field.setSelectionRange(at, at + lines[line - 1].length)
    field.parentNode.scrollTop = (line - 5) * 20
  }
  layOut = async () => {
    const { formatted } = await check(this.format(), this.text(), true)
    if (formatted !== undefined) this.setState({ text: formatted })
  }
  review = async () => {
    const { of: key } = this.props, { text, type = this.format(), to = {} } = this.state
    const now = await read(key) // somebody else may have published meanwhile
    const fault = checked.includes(type) && text ? await check(type, text) : { right: true }
    ask({
      title: t('Publish {what}?', { what: key.dataId }), action: fault.right ? t('Publish') : t('Publish anyway'), wide: true,
      text: now?.md5 !== this.began?.md5 ? t('Someone else published this configuration while you were editing. Publishing overwrites their version as follows:') : t('Listening clients receive the new content immediately.'),
      body: html`${!fault.right && html`<p class="note" role="alert">${faultText(fault, type)}</p>`}<${Difference} before=${to.content ?? now?.content ?? ''} after=${text ?? now?.content ?? ''} />`,
      fields: [{ name: 'betaIps', label: t('Beta release IPs'), value: to.betaIps, optional: true, hint: t('Leave empty to publish to all clients. Example: {example}', { example: '10.0.0.5,10.0.0.6' }) },
        { name: 'tag', label: t('Gray release tag'), value: to.tag, optional: true, maxlength: 16, hint: t('Clients send the tag in the Vipserver-Tag header.') }],
      run: async ({ betaIps, tag }) => {
        if (betaIps && tag) throw new Failure(t('Enter either beta IPs or a tag. To target both, publish twice.'))
        await publish(key, text === undefined && now ? now : { content: text ?? '' }, type, { betaIps, tag: tag || null },
          now && !betaIps && !tag ? { casMd5: now.md5 } : {}) // only in place of the text that was shown
        this.setState({ text: undefined, type: undefined, to: undefined })
      },
    })
  }
  render({ of: key, config, releases }, { text, type, fault }) {
    if (text === undefined) this.began = config
    const format = this.format()
    return html`<div class="draft">
      ${releases.length > 0 && html`<${Releases} of=${key} config=${config} list=${releases} edit=${r => this.setState({ text: r.content, to: r })} />`}
      <${Editor} label=${t('Content')} format=${format} value=${this.text()} change=${text => this.setState({ text })} />
      <div role="status">${fault && html`<p class="note">${faultText(fault, format)} ${fault.line && html`<button onClick=${() => this.goTo(fault.line)}>${t('Go to line {line}', { line: fault.line })}</button>`}</p>`}</div>
      <div class="actions"><${Act} class="primary" disabled=${text === undefined && type === undefined} run=${this.review}>${t('Publish…')}<//>
        ${text !== undefined && html`<button onClick=${() => this.setState({ text: undefined, to: undefined })}>${t('Discard changes')}</button>`}
        <label class="filter">${t('Format')}<select onChange=${e => this.setState({ type: e.target.value })}>${formats.map(f =>
          html`<option value=${f} selected=${f === format}>${f}</option>`)}</select></label>
        ${format === 'json' && html`<${Act} run=${this.layOut}>${t('Format JSON')}<//>`}</div></div>`
  }
}

// Releases are the texts that some clients are given instead.
const Releases = ({ of: key, config, list, edit }) => html`<${Table} label=${t('Gray releases')} rows=${list} name=${r => r.tag} columns=${[
  { head: t('Gray release target'), cell: r => r.tag ? t('clients with tag {tag}', { tag: r.tag }) : r.betaIps },
  { head: t('Published'), cell: r => time(r.lastModified) },
  { head: t('Actions'), cell: r => html`<div class="actions"><button onClick=${() => edit(r)}>${t('Edit')}</button>
    <button onClick=${() => release(key, config, r)}>${t('Publish to all…')}</button><button onClick=${() => end(key, r)}>${t('Stop…')}</button></div>` }]} />`

const drop = (key, { tag }) => send('DELETE', path, { ...key, ...tag ? { tag } : { beta: true } })

const end = (key, r) => ask({
  title: t('Stop this gray release?'), action: t('Stop'), danger: true, text: t('Its clients revert to the regular published content.'),
  run: () => drop(key, r),
})

const release = (key, config, r) => ask({
  title: t('Publish to all clients?'), action: t('Publish'), wide: true,
  body: html`<${Difference} before=${config?.content ?? ''} after=${r.content} />`,
  run: async () => {
    await publish(key, r, formatOf(config, key.dataId))
    await drop(key, r)
  },
})
