// The commands that the Upgrade page shows for a node. Each node reports its own home. If that is
// not known here, the commands are relative to it: a guessed path could stop another node.
import { html, Command } from './ui.js'
import { t } from './i18n.js'
import { isAdmin, installationOf, usesDatabase } from './access.js'

export const Start = ({ node }) => lacksScripts(node)
  ? html`<p>${t('Start {node} as you did before. Its home is {home}.', names(node))}</p>`
  : html`<${RunOn} node=${node} commands=${start(node)} />`

// StartOld is for a 1.X node that is down, most likely because it was stopped for its replacement.
export function StartOld({ node }) {
  if (node.java) return html`<p>${t('If nactor upgrade replace is running there, wait until it has finished. Otherwise start the node.')}</p><${Start} node=${node} />`
  const replace = lacksScripts(node)
    ? html`<p>${t('Start {node} without nactor.as-version or --as-version. Its home is {home}.', names(node))}</p>`
    : html`<${RunOn} node=${node} commands=${startAfter(node, toV2)} />`
  return html`${replace}<p class="muted">${t('That completes its replacement. To leave it on 1.X for now, keep the setting.')}</p>`
}

// Remove is for a node that will not come back. Only Nactor nodes are in the raft cluster.
export const Remove = ({ node }) => node.java || node.status === 'absent'
  ? html`<p>${t('If it has failed permanently, remove its address from the member lists of all nodes, and restart them in turn.')}</p>`
  : html`<p>${t('If it has failed permanently, remove it from the cluster. Run this in the home directory of another node:')}</p>
    <${Command}>${`nactor members remove ${node.address} --yes`}<//>`

// Replace turns a 1.X node into a 2.X node. One that is not Java is Nactor with nactor.as-version.
export function Replace({ node }) {
  if (node.java) return html`<${RunOn} node=${node} commands=${`nactor upgrade replace --home ${home(node)}`} />`
  if (lacksScripts(node)) return html`<p>${t('Restart {node} without nactor.as-version or --as-version. Its home is {home}.', names(node))}</p>`
  return html`<${RunOn} node=${node} commands=${restart(node, toV2)} />`
}

// Downgrade is the inverse of Replace.
export function Downgrade({ node, hadJava }) {
  if (hadJava) return html`<${RunOn} node=${node} commands=${`nactor upgrade return --home ${home(node)}`} />`
  if (lacksScripts(node)) return html`<p>${t('Restart {node} with --as-version 1.4.2. Its home is {home}.', names(node))}</p>`
  return html`<${RunOn} node=${node} commands=${restart(node, "printf '\\nnactor.as-version=1.4.2\\n' >>")} />`
}

const RunOn = ({ node, commands }) => html`<p>${where(node)}</p><${Command}>${commands}<//>`

function where(node) {
  if (installationOf(node.id)) return t('Run this on the host of {node}:', names(node))
  if (!isAdmin()) return t('Run this in the home directory of {node}. Only administrators see its path.', names(node))
  return t('Run this in the home directory of {node}. The node has not reported its path.', names(node))
}

const names = node => ({ node: node.address, home: installationOf(node.id)?.home })
const lacksScripts = node => installationOf(node.id)?.scripts === false

const quote = path => /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`
const home = node => quote(installationOf(node.id)?.home ?? '.')
const start = node => `sh ${home(node)}/bin/startup.sh${usesDatabase() ? '' : ' -p embedded'}`
const startAfter = (node, edit) => `${edit} ${home(node)}/conf/application.properties\n${start(node)}`
const restart = (node, edit) => `sh ${home(node)}/bin/shutdown.sh\n${startAfter(node, edit)}`
const toV2 = 'sed -i /nactor.as-version/d'
