package problem

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notShownInBrowsers lists the error codes that never reach a screen of the web app.
var notShownInBrowsers = strings.Fields(
	// Only operators, servers, bots and the importer send the commands that fail with these.
	"E_BAD_CHANGE E_BAD_DOMAIN E_NO_DOMAIN E_ORDER_ENDED E_ORDER_NOT_DUE E_BAD_IMPORT E_BAD_BLOCKS " +
		// These belong to the Go client and to signing in at a terminal.
		"E_MISUSE E_OUTDATED E_VOIDED E_NOT_APPROVED " +
		// The outbox handles these.
		"E_SEQ_GAP E_SEQ_REUSED E_WINDOW")

// The web app has a message for every error code that it can receive, and no message contains a code.
func TestWebAppExplainsEveryCode(t *testing.T) {
	var (
		table       = regexp.MustCompile(`(?ms)^(?:const TEXTS =|addRefusals\() ?\{(?:[^\n]*\}\);|.*?^\}\)?;)`)
		key         = regexp.MustCompile(`\b(E_[A-Z_]+)[:(]`)
		showsCode   = regexp.MustCompile(`\$\{(?:\w+\??\.)*code\}|['` + "`" + `][^'` + "`" + `\n]*[a-z] \(?E_[A-Z]`)
		explained   = map[string]bool{}
		scripts, _  = filepath.Glob("../../../realnet/web/page/parts/*/*.js")
		codesInCore = codesOf(t, "session", "chat", "replica")
	)
	for _, name := range append(scripts, "../../../realnet/web/page/net/refusals.js") {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if filepath.Base(name) == "refusals.js" && showsCode.Match(source) {
			t.Errorf("%s shows an error code: %s", name, showsCode.Find(source))
		}
		for _, texts := range table.FindAllString(string(source), -1) {
			for _, match := range key.FindAllStringSubmatch(texts, -1) {
				explained[match[1]] = true
			}
		}
	}
	for code := range codesInCore {
		if explained[code] == slices.Contains(notShownInBrowsers, code) {
			t.Errorf("%s needs either a message in net/refusals.js or addRefusals, or an entry in notShownInBrowsers", code)
		}
	}
}
