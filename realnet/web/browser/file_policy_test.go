//go:build slow || nightly

package browser

import (
	"testing"

	"parley/internal/testing/tier"
)

// Under its sandbox policy, a picture still shows in a tab of its own, and sound still plays there. The page loads both
// from another server, but only with CORS, which tells that server who asks.
func TestFilesUnderTheirPolicy(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3)
	ada := open(t, c.url).signUp("ada")
	ada.onlyInChromium()
	ada.until(`(await fetch('/api/files/check?key=1&size=1', {method: 'POST'})).ok`)
	upload := func(key int, blob string) string {
		return "/api/files/" + value[string](ada,
			`(await (await fetch('/api/files?name=a&key=' + $[0], {method: 'POST', body: `+blob+`})).json()).key`, key)
	}
	picture := upload(1, `await new OffscreenCanvas(30, 20).getContext('2d').canvas.convertToBlob()`)
	sound := upload(2, `new Blob(['RIFF', new Uint32Array([8036]), 'WAVEfmt ', new Uint32Array([16, 0x10001, 8000, 8000, 0x80001]),
		'data', new Uint32Array([8000]), new Uint8Array(8000)])`)

	const loads = `new Promise((end) => Object.assign(document.createElement($[0]),
		{onload: () => end(true), onloadedmetadata: () => end(true), onerror: () => end(false), crossOrigin: $[2] || null, src: $[1]}))`
	for element, path := range map[string]string{"img": picture, "audio": sound} {
		ada.until(loads, element, c.pageOf(2)+path, "use-credentials")
		if value[bool](ada, loads, element, c.pageOf(2)+path, "") {
			t.Errorf("another origin has loaded %s without CORS", element)
		}
	}
	ada.another(c.url + picture).until(`origin === 'null' && document.querySelector('img').naturalWidth === 30`)
	ada.another(c.url + sound).until(`document.querySelector('video').duration === 1`)
}
