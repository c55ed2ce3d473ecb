//go:build slow || nightly

package browser

import (
	"testing"

	"parley/internal/testing/tier"
)

// recordBlobs records the type of each blob that a tab opens or saves. Not every browser under test has a PDF viewer.
const recordBlobs = `Object.defineProperty(navigator, 'pdfViewerEnabled', { value: true, configurable: true }),
	window.types = new Map(), window.done = [], window.blocksTabs = false,
	URL.createObjectURL = (blob) => (types.set('blob:' + types.size, blob.type), 'blob:' + (types.size - 1)),
	window.open = (url) => blocksTabs ? null : (done.push('open ' + types.get(url)), {}),
	HTMLAnchorElement.prototype.click = function () { done.push('save ' + types.get(this.href)); }`

// Only a file that starts with %PDF- is opened, and always as a PDF. Anything else with that name is downloaded.
func TestOnlyRealPDFsOpen(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	ada.until(recordBlobs)
	const opened = "open application/pdf"
	const saved = "save application/octet-stream"
	for _, f := range []struct{ name, content, want string }{
		{"plan.PDF", "'%PDF-1.4'", opened},
		{"both.pdf", "'%PDF-<html><b>a</b>'", opened},
		{"html.pdf", "'<!doctype html><b>%PDF-</b>'", saved},
		{"svg.pdf", `'<svg xmlns="http://www.w3.org/2000/svg"/>'`, saved},
		{"marked.pdf", `'\ufeff%PDF-1.4'`, saved},
		{"short.pdf", "'%PDF'", saved},
	} {
		ada.share("", sample{f.name, f.content})
		ada.click("Open " + f.name)
		ada.until("done.length > 0")
		if got := value[string](ada.tab, "done.splice(0).join()"); got != f.want {
			t.Errorf("%s: %s, want %s", f.name, got, f.want)
		}
	}
	ada.look("pdf")

	// If the browser blocks the new tab, a second click opens it.
	ada.until("blocksTabs = true")
	ada.click("Open plan.PDF")
	ada.sees("dialog h2", "Your PDF is ready")
	ada.until("!(blocksTabs = false)")
	ada.click("Open")
	ada.until("done.splice(0).join() === $[0]", opened)

	// A browser without a viewer offers only the download.
	ada.until("Object.defineProperty(navigator, 'pdfViewerEnabled', { value: false })")
	ada.share("", sample{"last.pdf", "'%PDF-1.4'"})
	ada.sees("a.file", "Download last.pdf")
}
