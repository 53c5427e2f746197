// Editing a config's content and publishing it, to all clients or as a gray release.
import { html, Component, Table } from './ui.js'
import { openDialog, ActionButton } from './form.js'
import { t, time } from './i18n.js'
import { get, send, UserError } from './api.js'
import { translateMessage } from './server-texts.js'
import { path } from './configs.js'
import { Editor, formats, formatOf } from './editor.js'
import { Diff } from './diff.js'

// getConfig returns a config with its metadata, or null if it does not exist.
export const getConfig = async (key, signal) => await get(path, { ...key, show: 'all' }, signal) || null

// publish sends the content with its encrypted data key, if any. The config's metadata is preserved.
export const publish = (key, { content, encryptedDataKey }, type, { betaIps, tag } = {}, headers = {}) => send('POST', path, { ...key, content, encryptedDataKey, type, tag }, undefined,
  betaIps ? { ...headers, betaIps: betaIps.replace(/[\s,;，；、]+/g, ',') } : headers) // Chinese punctuation is not valid in a header

const check = async (type, content, format) => (await send('POST', `${path}/check`, { type, content, format })).data
const validatedFormats = ['yaml', 'json', 'xml', 'properties', 'toml']

const syntaxErrorText = ({ line, reason }, format) => line ? t('Invalid {format} at line {line}: {why}', { line, format: format.toUpperCase(), why: translateMessage(reason) })
  : t('Invalid {format}: {why}', { format: format.toUpperCase(), why: translateMessage(reason) })

// Draft tracks the server's content until the user starts editing.
export class Draft extends Component {
  state = {}
  componentDidMount() { this.validate() }
  componentDidUpdate() { this.validate() }
  componentWillUnmount() { clearTimeout(this.timer) }

  format = () => this.state.type ?? formatOf(this.props.config, this.props.of.dataId)
  text = () => this.state.text ?? this.props.config?.content ?? ''

  // validate has the server check the syntax, debounced while the user types.
  validate() {
    const text = this.text(), format = this.format(), input = `${format} ${text}`
    if (input === this.validated) return
    this.validated = input
    clearTimeout(this.timer)
    if (!text || !validatedFormats.includes(format)) return this.state.syntaxError && this.setState({ syntaxError: null })
    this.timer = setTimeout(async () => {
      const syntaxError = await check(format, text).catch(() => ({ right: true })) // validation is best effort
      if (input === this.validated) this.setState({ syntaxError: syntaxError.right ? null : syntaxError })
    }, 400)
  }
  goTo = line => {
    const field = this.base.querySelector('textarea'), lines = this.text().split('\n')
    const at = lines.slice(0, line - 1).join('\n').length + (line > 1)
    field.focus()
    field.setSelectionRange(at, at + lines[line - 1].length)
    field.parentNode.scrollTop = (line - 5) * 20
  }
  reformat = async () => {
    const { formatted } = await check(this.format(), this.text(), true)
    if (formatted !== undefined) this.setState({ text: formatted })
  }
  review = async () => {
    const { of: key } = this.props, { text, type = this.format(), to = {} } = this.state
    const current = await getConfig(key) // someone else may have published in the meantime
    const syntaxError = validatedFormats.includes(type) && text ? await check(type, text).catch(() => ({ right: true })) : { right: true }
    openDialog({
      title: t('Publish {what}?', { what: key.dataId }), action: syntaxError.right ? t('Publish') : t('Publish anyway'), wide: true,
      text: current?.md5 !== this.original?.md5 ? t('Someone else published this configuration while you were editing. Publishing overwrites their version as follows:') : t('Listening clients receive the new content immediately.'),
      body: html`${!syntaxError.right && html`<p class="note" role="alert">${syntaxErrorText(syntaxError, type)}</p>`}<${Diff} before=${to.content ?? current?.content ?? ''} after=${text ?? current?.content ?? ''} />`,
      fields: [{ name: 'betaIps', label: t('Beta release IPs'), value: to.betaIps, optional: true, hint: t('Leave empty to publish to all clients. Example: {example}', { example: '10.0.0.5,10.0.0.6' }) },
        { name: 'tag', label: t('Gray release tag'), value: to.tag, optional: true, maxlength: 16, hint: t('Clients send the tag in the Vipserver-Tag header.') }],
      run: async ({ betaIps, tag }) => {
        if (betaIps && tag) throw new UserError(t('Enter either beta IPs or a tag. To target both, publish twice.'))
        await publish(key, text === undefined && current ? current : { content: text ?? '' }, type, { betaIps, tag: tag || null },
          current && !betaIps && !tag ? { casMd5: current.md5 } : {}) // overwrite only the version in the diff
        this.setState({ text: undefined, type: undefined, to: undefined })
      },
    })
  }
  render({ of: key, config, releases }, { text, type, syntaxError }) {
    if (text === undefined) this.original = config
    const format = this.format()
    return html`<div class="draft">
      ${releases.length > 0 && html`<${GrayReleases} of=${key} config=${config} list=${releases} edit=${r => this.setState({ text: r.content, to: r })} />`}
      <${Editor} label=${t('Content')} format=${format} value=${this.text()} change=${text => this.setState({ text })} />
      <div role="status">${syntaxError && html`<p class="note">${syntaxErrorText(syntaxError, format)} ${syntaxError.line && html`<button onClick=${() => this.goTo(syntaxError.line)}>${t('Go to line {line}', { line: syntaxError.line })}</button>`}</p>`}</div>
      <div class="actions"><${ActionButton} class="primary" disabled=${text === undefined && type === undefined} run=${this.review}>${t('Publish…')}<//>
        ${text !== undefined && html`<button onClick=${() => this.setState({ text: undefined, to: undefined })}>${t('Discard changes')}</button>`}
        <label class="filter">${t('Format')}<select onChange=${e => this.setState({ type: e.target.value })}>${formats.map(f =>
          html`<option value=${f} selected=${f === format}>${f}</option>`)}</select></label>
        ${format === 'json' && html`<${ActionButton} run=${this.reformat}>${t('Format JSON')}<//>`}</div></div>`
  }
}

// GrayReleases lists a config's beta and tag releases.
const GrayReleases = ({ of: key, config, list, edit }) => html`<${Table} label=${t('Gray releases')} rows=${list} name=${r => r.tag} columns=${[
  { head: t('Gray release target'), cell: r => r.tag ? t('clients with tag {tag}', { tag: r.tag }) : r.betaIps },
  { head: t('Published'), cell: r => time(r.lastModified) },
  { head: t('Actions'), cell: r => html`<div class="actions"><button onClick=${() => edit(r)}>${t('Edit')}</button>
    <button onClick=${() => promoteGray(key, config, r)}>${t('Publish to all…')}</button><button onClick=${() => stopGray(key, r)}>${t('Stop…')}</button></div>` }]} />`

const deleteGray = (key, { tag }) => send('DELETE', path, { ...key, ...tag ? { tag } : { beta: true } })

const stopGray = (key, r) => openDialog({
  title: t('Stop this gray release?'), action: t('Stop'), danger: true, text: t('Its clients revert to the regular published content.'),
  run: () => deleteGray(key, r),
})

const promoteGray = (key, config, r) => openDialog({
  title: t('Publish to all clients?'), action: t('Publish'), wide: true,
  body: html`<${Diff} before=${config?.content ?? ''} after=${r.content} />`,
  run: async () => {
    await publish(key, r, formatOf(config, key.dataId))
    await deleteGray(key, r)
  },
})
