// Config details: metadata, content, history and listeners.
import { html, Table, Badge } from './ui.js'
import { link } from './router.js'
import { openDialog, ActionButton } from './form.js'
import { t } from './i18n.js'
import { send } from './api.js'
import { mayWriteConfig } from './access.js'
import { path, getConfig, getReleases, getListeners, ifUnchanged, reviewDelete } from './publish.js'
import { unlessChanged } from './conflict.js'
import { tagList } from './details.js'
import { Namespace } from './namespace.js'
import { Draft } from './draft.js'
import { formats, formatOf } from './editor.js'
import { History, loadHistory } from './history.js'
import { Client } from './clients.js'
import { RecentEvents } from './events.js'
import { Rollouts, listRollouts } from './rollout.js'
import { Examples, configExamples } from './examples.js'
import { GrayMatch } from './gray.js'
import { Published } from './published.js'

export const title = ({ name }) => name ?? t('Configuration')
export const parentPage = 'configs'

export const keyOf = ({ ns, group, name }) => ({ dataId: name, group, tenant: ns ?? '' })

export async function load(query, signal) {
  const key = keyOf(query)
  const [config, releases, listeners, rollouts] = await Promise.all([
    getConfig(key, signal),
    getReleases(key, signal),
    getListeners(key, signal),
    listRollouts(key, signal).catch(error => (error.status ? [] : Promise.reject(error))),
  ]) // there are none while Java nodes store the configs
  return {
    config,
    releases,
    listeners,
    rollouts,
    history: await loadHistory(key, config, releases, rollouts, signal),
  }
}

export function view({ config, releases, listeners, rollouts, history }, query) {
  const key = keyOf(query)
  const property = (name, value) =>
    value && html`
      <div>
        <dt>${name}</dt>
        <dd>${value}</dd>
      </div>
    `
  const listenerStatus = md5 =>
    md5 === config?.md5 ? html`
      <${Badge} kind="ok">${t('up to date')}<//>
    ` : releases.some(r => r.md5 === md5) ? html`
      <${Badge} kind="ok">${t('gray release')}<//>
    ` : html`
      <${Badge} kind="warn">${t('out of date')}<//>
    `
  return html`
    <dl class="properties">
      ${property(t('Group'), query.group)}
      ${property(t('Namespace'), html`<${Namespace} id=${key.tenant} />`)}
      ${property(t('Application'), config?.appName)}
      ${property(t('Tags'), config?.configTags?.split(',').join(', '))}
      ${property(t('Description'), config?.desc)}
      ${property(t('Encryption'), config?.decrypted && 'AES')}
      ${!config && property(t('Status'), releases.length ? t('only published as a gray release') : history.count ? t('deleted') : t('not published yet'))}
    </dl>
    ${config && mayWriteConfig(key) && html`
      <p class="actions">
        <button onClick=${() => editDetails(key, config, releases)}>${t('Edit details')}</button>
        <${ActionButton}
          run=${() =>
            reviewDelete(
              [key],
              () => {
                location.hash = link('configs')
              },
              config,
            )
          }
        >
          ${t('Delete')}
        <//>
      </p>
    `}
    <${Rollouts} list=${rollouts} config=${config} />
    ${query.find && html`
      <${GrayMatch} releases=${releases} variant=${query.gray} find=${query.find} format=${formatOf(config, key.dataId)} />
    `}
    <${Draft} key=${JSON.stringify(key)} of=${key} config=${config} releases=${releases} find=${!query.gray && query.find} />
    <${Examples} key=${`examples ${JSON.stringify(key)}`} of=${configExamples(key.tenant, key.group, key.dataId)} />
    <${History} of=${key} config=${config} ...${history} />
    <h2>${t('Listeners')}</h2>
    ${listeners.length ? html`
      <${Table}
        label=${t('Listeners')}
        rows=${listeners}
        name=${([ip]) => ip}
        columns=${[
          { head: t('Address'), cell: ([ip]) => html`<${Client} ip=${ip} />` },
          { head: t('Status'), cell: ([, md5]) => listenerStatus(md5) },
        ]}
      />
    ` : html`
      <p class="muted">${t('No clients are listening to this configuration.')}</p>
    `}
    <${RecentEvents} filter=${{ namespace: key.tenant || 'public', group: key.group, config: key.dataId }} />
    <${Published} config=${config} releases=${releases} listeners=${listeners} />
  `
}

// details includes the rollout under way, because saving stops it.
const details = (config, releases) =>
  config && { type: config.type, appName: config.appName, tags: config.configTags, description: config.desc, rollout: rolloutOf(releases) }

const rolloutOf = releases => releases.find(r => r.rollout)?.rollout

// editDetails edits a config's metadata. It resends the current content, because the API updates both
// in one request.
function editDetails(key, current, releases) {
  openDialog({
    title: key.dataId,
    ns: key.tenant,
    body: rolloutOf(releases) && html`<p class="note" role="alert">${t('Saving stops the rollout that is under way. Its canaries get their previous content back.')}</p>`,
    action: t('Save'),
    fields: [
      {
        name: 'type',
        label: t('Format'),
        options: formats.map(f => ({ value: f, label: f })),
        value: formatOf(current, key.dataId),
      },
      { name: 'appName', label: t('Application'), value: current.appName, optional: true, maxlength: 128 },
      {
        name: 'config_tags',
        label: t('Tags'),
        value: current.configTags,
        optional: true,
        hint: t('Up to five comma-separated tags, used for search.'),
      },
      { name: 'desc', label: t('Description'), value: current.desc, optional: true, maxlength: 128 },
    ],
    run: unlessChanged(
      details(current, releases),
      async () => {
        const latest = await getConfig(key)
        current = latest ?? current
        return details(latest, await getReleases(key))
      },
      values => {
        const { content, encryptedDataKey } = current
        const params = { ...key, content, encryptedDataKey, ...values, config_tags: tagList(values.config_tags, current.configTags) }
        return send('POST', path, params, { headers: ifUnchanged(current) })
      },
    ),
  })
}
