package released

import (
	"os"
	"syscall"
	"testing"
	"testing/fstest"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// slackFolder writes an export of ada and bob, with the records of #ops and of their direct conversation. files are the
// paths of uploads.
func slackFolder(t *testing.T, ops, direct string, files ...string) string {
	folder := fstest.MapFS{
		"users.json": {Data: []byte(
			`[{"id":"U1","team_id":"T1","name":"ada"},{"id":"U2","team_id":"T1","name":"bob"}]`,
		)},
		"channels.json":       {Data: []byte(`[{"id":"C1","name":"ops","members":["U1","U2"]}]`)},
		"dms.json":            {Data: []byte(`[{"id":"D1","members":["U1","U2"]}]`)},
		"ops/2023-11-14.json": {Data: []byte("[" + ops + "]")},
		"D1/2023-11-14.json":  {Data: []byte("[" + direct + "]")},
	}
	for _, path := range files {
		folder[path] = &fstest.MapFile{Data: []byte("some bytes")}
	}
	dir := t.TempDir()
	check(t, os.CopyFS(dir, folder))
	return dir
}

// A release imports an export, and ada writes and takes back. After the upgrade, a later export continues the same
// conversations, once. A release that knows later exports is killed just after it has begun with one.
func TestLaterExportContinuesAReleasedImport(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Teams, continueImport)
}

func continueImport(t *testing.T, r release) {
	const same = `{"ts":"1700000002.000100","user":"U1","text":"regret"},
		{"ts":"1700000003.000100","user":"U2","text":"see","files":[{"id":"F1","name":"plan.txt"}]},
		{"ts":"1700000004.000100","user":"U2","text":"first reply","thread_ts":"1700000001.000100"},`
	trial := slackFolder(t, same+`{"ts":"1700000001.000100","user":"U2","text":"rot"}`,
		`{"ts":"1700000001.000100","user":"U2","text":"hello"}`)
	later := slackFolder(t, same+`
		{"ts":"1700000001.000100","user":"U2","text":"root","edited":{"ts":"1700000005.0"},"reactions":[{"name":"tada","users":["U1"]}]},
		{"ts":"1700000006.000100","user":"U2","text":"second reply","thread_ts":"1700000001.000100"},
		{"ts":"1700000007.000100","user":"U2","text":"news for <@U1>"}`,
		`{"ts":"1700000008.000100","user":"U2","text":"hello again"}`, "__uploads/F1/plan.txt")

	imports := func(s site, version binaries, want string, args ...string) {
		s.t.Helper()
		sameObjects(s.t, s.operate(version, append([]string{"import", "slack", "--json"}, args...)...), want)
	}
	s := r.made(t, "trial-import", 26530, func(t *testing.T, s site, old binaries) {
		s.create(old, "--auth", "open")
		s.serve(old)
		ada := s.user(old, "ada")
		ada.parley("signup", "ada")
		imports(s, old, `{"imported":5,"files":{"imported":0}}`, trial, "--match", newFile(t, "match.txt", "U1 ada\n"))
		ada.parley("send", "#ops", "written here")
		ada.parley("unsend", "#ops", "2")
		if r.Level >= chat.Upkeep {
			_, err := operator.Operate(t.Context(), s.Dirs[0], chat.UpdateImport{})
			check(t, err)
			s.killWithRowIn(old, "import_update")
		}
	})
	s.serveUpgraded()
	ada := s.user(today, "ada")
	ada.parley("read")

	const nothing = `"messages":0,"edits":0,"reactions":0,"files":0`
	imports(s, today, `{"imported":6,"reasons":{"erased":1},"changes":{"export":"later","messages":3,"edits":1,"reactions":1,"files":1}}`, later)
	imports(s, today, `{"changes":{"export":"same_age",`+nothing+`}}`, later)
	imports(s, today, `{"changes":{"export":"older",`+nothing+`}}`, trial)
	imports(s, today, `{"imported":6,"files":{"imported":1},"verified":true,"lost":[]}`, later, "--verify")
	sameObjects(t, ada.parley("read", "--json"), "")
	sameObjects(t, ada.parley("history", "bob", "--json"), `{"seq":1,"body":"hello"} {"seq":2,"body":"hello again"}`)
	sameObjects(t, ada.parley("history", "#ops", "--json"), `
		{"seq":1,"body":"root","edited":true,"replies":2,"reactions":[{"emoji":"🎉"}]}
		{"seq":2,"unsent":true}
		{"seq":3,"files":[{"name":"plan.txt","size":10}]}
		{"seq":4,"body":"first reply","thread":1}
		{"seq":5,"body":"written here"}
		{"seq":6,"body":"second reply","thread":1}
		{"seq":7,"body":"news for @ada"}`)
	s.Stop(0, syscall.SIGTERM)
	// from which it has replayed the log
	contains(t, today.operate(t, "verify", "--deep", "--data", s.Dirs[0]), "an empty cluster")
}
