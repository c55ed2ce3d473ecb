package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const (
	planURL     = "https://a.example/plan"
	planPreview = "\n[preview] " + planURL + " `Deploy @bob` `for @channel`"
)

// Only a well-formed line between the text and the attachments is a preview.
func TestCutPreview(t *testing.T) {
	for body, want := range map[string]string{
		"see" + planPreview: "see|a.example|Deploy @bob|for @channel|false",
		WithFiles("see"+planPreview, PreviewImageName, "b"):   "see\n[file: b]|a.example|Deploy @bob|for @channel|true",
		"see\n[preview] http://b.example?@a.example `[x](y)`": "see|b.example|[x](y)||false",
	} {
		rest, p, _ := CutPreview(body)
		equal(t, body, fmt.Sprintf("%s|%s|%s|%s|%t", rest, p.Host(), p.Title, p.Description, p.HasImage), want)
	}
	bodies := []string{planPreview[1:], "see" + planPreview + "\nmore", "see" + planPreview + " ", lunchPoll + planPreview}
	for _, line := range []string{
		"https://a.example", "https://a.example ``", "https://a.example `a` ``", "https://a.example `a` @bob `b`",
		"https://a.example `a` `b` `c`", "https://a.example@b.example `a`", `https://a.example\.b.example ` + "`a`",
		"https://а.example `a`", "https://a.example/é@bob `a`", "javascript://a.example `a`", "https:///a `a`",
	} {
		bodies = append(bodies, "see\n[preview] "+line)
	}
	for _, body := range bodies {
		equal(t, "not a preview", WithoutPreview(body), body)
	}
}

// A page's texts are reduced to one short line of visible characters.
func TestPreviewLine(t *testing.T) {
	p := LinkPreview{URL: planURL, Title: " a\r\n`b`\u202e\x1b ", Description: strings.Repeat("é", 200)}
	equal(t, "line", p.Line(), "[preview] "+planURL+" `a 'b'` `"+strings.Repeat("é", 148)+"…`")
	equal(t, "no title", LinkPreview{URL: planURL, Title: "\u200d ", Description: "a"}.Line(), "")
}

// Every line that Line returns is read back, and no preview changes whom a body mentions.
func FuzzCutPreview(f *testing.F) {
	f.Add("see @ada", planURL, "a](https://b.example) @bob", "```@bob")
	f.Add("``` @ada"+planPreview, "https://a.example/@bob", "\xff", "")
	f.Add(WithFiles("[a"+planPreview, PreviewImageName), "https://a.example/é@bob", "a", "\x00")
	f.Fuzz(func(t *testing.T, text, url, title, description string) {
		if rest, _, found := CutPreview(text); !found {
			equal(t, "an ordinary body", rest, text)
		}
		before, _, _, _ := splitPreview(text)
		if only, _, _ := strings.Cut(text[len(before):], "\n[file: "); only != "" {
			equal(t, "mentions", NamedIn(before+only), NamedIn(before))
		}
		line := LinkPreview{URL: url, Title: title, Description: description}.Line()
		if line == "" || strings.HasPrefix(text, "Poll: ") {
			return
		}
		rest, p, found := CutPreview(text + "\n" + line)
		if !found || rest != text || p.URL != url || !validText(line) {
			t.Fatalf("%q is read as %+v", line, p)
		}
		equal(t, "mentions", NamedIn(text+"\n"+line), NamedIn(text))
	})
}

// A preview mentions nobody. Its keywords count only below feature level 14.
func TestPreviewMentionsNobody(t *testing.T) {
	for level, want := range map[uint8]string{Level13: "bob", Level14: "untold"} {
		w := administeredAt(t, level)
		w.send("ada", General, planURL+planPreview)
		equal(t, "by name", w.told(), "untold")
		w.must(dev("bob"), keywordsAre("deploy"))
		w.send("ada", General, planURL+planPreview)
		equal(t, "by keyword", w.told(), want)
		w.send("ada", General, "deploy "+planURL+planPreview)
		equal(t, "in the text", w.told(), "bob")
	}
}

// An edit keeps a preview and its image only together with the link, and never deletes a user's own file.
func TestEditRemovesStalePreview(t *testing.T) {
	image := []string{PreviewImageName}
	both := []string{PreviewImageName, "b.png"}
	const sent = planURL + planPreview
	for _, c := range []struct {
		name             string
		level            uint8
		sent, edit, want string
		files, wantFiles []string
	}{
		{"link stays", Level14, sent, "(" + planURL + ")." + planPreview, "(" + planURL + ")." + planPreview, both, both},
		{"link is removed", Level14, sent, "never mind" + planPreview, "never mind", both, both[1:]},
		{"link grows", Level14, sent, planURL + ".pdf" + planPreview, planURL + ".pdf", image, nil},
		{"preview is removed", Level14, sent, planURL, planURL, image, nil},
		{"no image", Level14, sent, "no" + planPreview, "no", both[1:], both[1:]},
		{"own file", Level14, planURL, "no", "no", image, image},
		{"earlier level", Level13, sent, "no" + planPreview, "no" + planPreview, image, image},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := administeredAt(t, c.level)
			var ids []FileID
			for _, name := range c.files {
				ids = append(ids, w.upload("ada", name, 10))
			}
			seq := w.must(dev("ada"), Send{To: General, Body: WithFiles(c.sent, c.files...), Files: FileIDsOf(ids...)}).Seq
			w.must(dev("ada"), Edit{In: general, Seq: seq, Body: WithFiles(c.edit, c.files...)})
			equal(t, "body", w.out.Edited.Body, WithFiles(c.want, c.wantFiles...))
			equal(t, "files", fmt.Sprint(w.out.Edited.Files.Names()), fmt.Sprint(c.wantFiles))
			equal(t, "listed", len(w.store.rows(sharedFileTable)), min(len(c.wantFiles), 1))
			files := w.reload().Files()
			for i, id := range ids {
				equal(t, "stored", files.ByID(id) != nil, slices.Contains(c.wantFiles, c.files[i]))
			}
		})
	}
}

// Servers fetch previews only once the setting is on, and never for a guest.
func TestMayFetchPreviews(t *testing.T) {
	w := withNewestLevel(t)
	equal(t, "by default", MayFetchPreviews(w.s, w.uid("bob")), false)
	w.operated(Set{linkPreviewsName, "on"}, OK)
	equal(t, "member", MayFetchPreviews(w.reload(), w.uid("bob")), true)
	equal(t, "nobody", MayFetchPreviews(w.s, 0), false)
	w.s.setGuest(w.s.byUID(w.uid("bob")), true)
	equal(t, "guest", MayFetchPreviews(w.s, w.uid("bob")), false)
}
