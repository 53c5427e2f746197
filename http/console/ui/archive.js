// Configurations leave as archives, which Nacos can read too, and come back.
import { changed } from './address.js'
import { ask } from './form.js'
import { t, number } from './language.js'
import { get, send } from './api.js'
import { said } from './server-texts.js'

const path = 'v1/cs/configs'

// save downloads those that a search finds, or those with ids.
export async function save(ns, search, ids = '') {
  const file = URL.createObjectURL(await get(path, { exportV2: true, tenant: ns, ...search, ids }))
  Object.assign(document.createElement('a'), { href: file, download: `configurations-${ns || 'public'}.zip` }).click()
  setTimeout(() => URL.revokeObjectURL(file), 60_000) // some browsers read it only when the user has chosen a place
}

// policies say what becomes of those that are there already.
export const policies = () => ({ name: 'policy', label: t('If a configuration already exists'), options: [
  { value: 'SKIP', label: t('Skip') }, { value: 'OVERWRITE', label: t('Overwrite') }, { value: 'ABORT', label: t('Abort') }] })

// told says what became of an import.
export function told({ succCount, failData = [], skipData = [], unrecognizedData = [] }, title) {
  const left = [...failData, ...skipData].map(c => c.dataId).concat(unrecognizedData.map(u => said(u.itemName)))
  changed()
  ask({ title: title(number(succCount)), text: left.length > 0 && t('Not imported: {names}', { names: left.join(', ') }), action: t('Close'), run: () => {} })
}

export const bring = (ns = '') => ask({
  title: t('Import configurations'), action: t('Import'), text: t('Import a ZIP file exported from Nactor or Nacos.'),
  fields: [{ name: 'file', label: t('ZIP file'), type: 'file', accept: '.zip' }, policies()],
  run: async ({ file, policy }) => {
    const form = new FormData()
    form.set('file', file)
    const { data } = await send('POST', `${path}?${new URLSearchParams({ import: true, namespace: ns, policy })}`, form)
    told(data, n => t('{n} imported', { n }))
  },
})
