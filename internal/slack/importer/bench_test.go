package importer

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/slack/archive"
	"parley/internal/testing/slacktest"
)

// BenchmarkBothPasses reads and converts 10,000 records as Slack's editor writes them.
func BenchmarkBothPasses(b *testing.B) {
	const text = "a message for <@U1> about *this* and that"
	records := make([]string, 10_000)
	for i := range records {
		records[i] = fmt.Sprintf(`{"client_msg_id": "%032d", "type": "message", "user": "U1", "ts": "%d.000100", "text": %q, "team": "T1",
			"user_profile": {"avatar_hash": "6ddef8ec0cab", "image_72": "https://example.com/72.png", "real_name": "Ada", "team": "T1", "name": "ada"},
			"blocks": [{"type": "rich_text", "block_id": "wz4", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": %[3]q}]}]}]}`,
			i, 1600000000+i, text)
	}
	x := channel("ops")
	x["ops/1970-01-01.json"] = "[" + strings.Join(records, ",") + "]"
	for b.Loop() {
		read, err := x.read()
		if err == nil {
			_, err = read.DryRun(b.Context(), nil, Options{})
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkFirstPass checks a zip with 100,000 messages. That is most of the importer's work for a later export.
func BenchmarkFirstPass(b *testing.B) {
	path := filepath.Join(b.TempDir(), "export.zip")
	if _, err := slacktest.WriteFile(path, 100_000); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		source, err := archive.Open(path)
		if err != nil {
			b.Fatal(err)
		}
		_, err = Read(b.Context(), source)
		source.Close()
		if err != nil {
			b.Fatal(err)
		}
	}
}
