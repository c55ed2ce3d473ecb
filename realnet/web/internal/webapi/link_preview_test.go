package webapi

import (
	"testing"

	"parley/realnet/slack"
)

const previewBody = "see https://a.example/x\n[preview] https://a.example/x `<!here> *A*` `@bob & B`"

// A link preview becomes an attachment whose texts are not markup.
func TestPreviewAttachments(t *testing.T) {
	const want = `[{"from_url":"https://a.example/x","id":1,"service_name":"a.example","text":"@bob \u0026amp; B",` +
		`"title":"\u0026lt;!here\u0026gt; *A*","title_link":"https://a.example/x"}]`
	if got := string(previewAttachments(previewBody)); got != want || previewAttachments("see") != nil {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A link preview survives the conversion to Slack's markup and back, which an export and its import apply.
func TestPreviewSurvivesSlackMarkup(t *testing.T) {
	exported := slack.IDs{}.Mrkdwn(previewBody)
	if got := (slack.Content{Body: slack.String(exported)}).Post(slack.Names{}).Text; got != previewBody {
		t.Errorf("%q is read as %q", exported, got)
	}
}
