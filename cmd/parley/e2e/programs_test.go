package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// prints runs parley, and matches all that it prints: standard output, then standard error.
func (p *inProcess) prints(name string, code int, line, pattern string) {
	p.Helper()
	if out, errs := p.as(name, code, line); !regexp.MustCompile(pattern).MatchString(out + errs) {
		p.Errorf("%s: parley %s printed\n%s%swant %s", name, line, out, errs, pattern)
	}
}

func (p *inProcess) operator(cmd chat.Command) chat.Result {
	p.Helper()
	result, err := operator.Operate(p.Context(), p.servers.nodes[0].home, cmd)
	ok(p.T, err)
	return result
}

// keepsNo fails if a file of a profile holds a secret.
func (p *inProcess) keepsNo(name, secret string) {
	p.Helper()
	ok(p.T, filepath.WalkDir(filepath.Join(p.dir, name), func(path string, _ fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); strings.Contains(string(data), secret) {
			p.Errorf("%s holds the token", path)
		}
		return err
	}))
}

// unanswered is a link whose commands are decided, and then reported as unknown.
type unanswered struct {
	app.Link
	command *chat.Command
}

func (l unanswered) Start(r client.Request) {
	done := r.Done
	*l.command = r.Command
	r.Done = func(o client.Outcome) {
		done(client.Outcome{Err: &client.UnknownError{DSeq: o.DSeq, Code: "E_TIMEOUT"}})
	}
	l.Link.Start(r)
}

// An owner makes, lists and revokes webhooks. Standard output has only the URL, also if the outcome is unknown.
func TestHookCommands(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.prints("ada", exit.Refused, "hook create ops", "webhooks need the web app")
	node := p.servers.nodes[0]
	p.servers.stop()
	node.page = "https://chat.example.com"
	ok(t, p.servers.start())
	realnettest.Until(t, "the page", func() bool {
		status, _ := trust.ClusterKeys{}.AskStatus(t.Context(), node.listen)
		return status.GetPage() != ""
	})

	p.prints("bob", exit.Refused, "hook create ops", "only an owner of #ops")
	p.prints("ada", exit.NoSuch, "hook revoke ops", "#ops has no webhook")
	p.prints("ada", exit.Data, "hook create ops a/b", `"a/b" is not a valid name`)
	p.prints("ada", exit.Refused, "hook list", "only administrators can list all")
	p.prints("ada", 0, "hook create #ops alerts --json",
		`"t":"hook","state":"created","id":\d+,"name":"alerts","conv":"#ops","url":"https://`)
	p.prints("ada", 0, "room archive ops", "the webhook alerts no longer works")
	p.as("ada", 0, "room unarchive ops")

	var given chat.Command
	plain := p.wrap
	p.wrap = func(l app.Link) app.Link { return unanswered{l, &given} }
	url, _ := p.as("ada", exit.Unknown, "hook create ops --quiet")
	p.wrap = plain
	token := strings.TrimSuffix(strings.TrimPrefix(url, node.page+"/hooks/"), "\n")
	if trust.TokenHash(token) != given.(chat.CreateHook).Hash {
		t.Errorf("standard output is %q, which is not the URL of the webhook", url)
	}
	p.keepsNo("ada", token)

	p.prints("ada", 0, "hook list ops", `^\d+ +alerts +#ops +by ada +since \S+ +never used\n\d+ +webhook `)
	p.prints("ada", exit.Usage, "hook revoke ops", "2 webhooks in #ops match")
	p.prints("ada", exit.NoSuch, "hook revoke ops other", "does not exist")
	p.prints("ada", 0, "hook revoke ops ALERTS", "^Revoked the webhook alerts in #ops")
	p.prints("ada", 0, "hook revoke ops --json", `"state":"revoked","id":\d+,"name":"webhook"`)
	p.prints("ada", 0, "hook list ops", "^.*There are no webhooks.\n$")
}

// An administrator makes a bot and revokes its token. Lists and JSON mark it, and its messages.
func TestBotCommands(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.prints("bob", exit.Refused, "bot create echo", "only administrators")
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.prints("ada", exit.NameTaken, "bot create bob", "parley bot token bob")
	p.prints("ada", exit.Refused, "bot token bob", "is not a bot")
	token, _ := p.as("ada", 0, "bot create echo")
	p.keepsNo("ada", strings.TrimSpace(token))
	p.stdin = token
	p.as("echo", 0, "login echo --password-stdin")
	p.prints("echo", 0, "whoami", `echo \(bot\)`)
	p.as("echo", 0, "send bob hello")
	p.prints("bob", 0, "read echo --json", `"from":"echo".*"body":"hello","program":true`)
	p.prints("bob", 0, "history echo", `R\[echo\] hello`)
	p.prints("bob", 0, "people echo", `^echo +bot `)
	p.prints("ada", 0, "bot list --json",
		`^\{[^\n]*"name":"echo"[^\n]*"bot":true,"has_token":true,"token_holder":"ada","settings":\{"backlog_sec":900\}\}\n$`)
	p.prints("ada", 0, "bot set echo edit-events on", "echo: edit-events is on")
	p.prints("ada", 0, "bot list", `^echo [^\n]*  settings: [^\n]*edit-events on\n$`) // a pipe gets the details too
	p.as("ada", exit.Usage, "bot set echo edit-events 2m")
	p.prints("ada", 0, "bot list --json", `"settings":\{"backlog_sec":900,"edit_events":true\}`)
	p.prints("ada", exit.Usage, "bot set echo legacy-api on", "unknown bot setting")
	p.prints("ada", 0, "bot revoke echo", "Revoked")
	p.prints("ada", 0, "user list", `\necho .* bot without a token\n`)
	p.as("echo", exit.Refused, "send bob again")
	p.prints("ada", 0, "bot token echo --json", `"state":"token set","name":"echo","uid":\d+,"token":"[a-z2-7]{32}"`)
}

// An imported conversation has history, but no events. Reading, answering and auditing go on from its last number.
func TestImportedConversation(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	account := func(c chat.ImportAccount) chat.UID { c.Source = c.Name; return p.operator(c).UID }
	uids := map[string]chat.UID{}
	for a, err := range operator.ReadAccounts(t.Context(), p.servers.nodes[0].home, "") {
		ok(t, err)
		uids[a.Name] = account(chat.ImportAccount{Name: a.Name, Role: chat.AsMember, Existing: a.UID})
	}
	gone := account(chat.ImportAccount{Name: "gone", Role: chat.AsDeleted})
	label := account(chat.ImportAccount{Name: "github", Role: chat.AsLabel})
	begin := func(source string, pair ...chat.UID) chat.ConversationID {
		c := chat.BeginImport{Source: source, Name: "#" + source, Private: len(pair) > 0}
		copy(c.Pair[:], pair)
		return p.operator(c).Conversation
	}
	direct := begin("direct", uids["ada"], uids["bob"])
	ended := begin("ended", uids["ada"], gone)
	room := begin("old")
	const date = 1_500_000_000_000
	in, err := realnet.OpenImport(t.Context(), p.servers.nodes[0].home)
	ok(t, err)
	defer in.Close()
	_, err = in.Messages(t.Context(), []chat.ImportMessage{
		{Conversation: direct, Seq: 1, Author: uids["bob"], Date: date, Body: "long ago"},
		{Conversation: ended, Seq: 1, Author: gone, Date: date, Body: "goodbye"},
		{Conversation: room, Seq: 1, Author: label, Date: date, Body: "merged",
			Reactions: []chat.ImportedReaction{{Emoji: ":partyparrot:", By: []chat.UID{gone}}}},
	})
	ok(t, err)
	p.prints("ada", 0, "room list --all", `#old\S* +public +importing`)
	p.operator(chat.FinishImport{Conversation: direct})
	p.operator(chat.FinishImport{Conversation: ended})
	p.operator(chat.FinishImport{Conversation: room, Name: "#old", Members: []chat.UID{uids["ada"]}})

	p.as("bob", 0, "send ada today")
	p.prints("ada", 0, "read bob", `^R\[bob\] today\n$`)
	p.prints("ada", 0, "history bob", `^ +1  2017-07-1\d \S+  R\[bob\] long ago\n +2 .* today\n$`)
	p.prints("bob", 0, "audit", "The one message")
	p.prints("ada", 0, "search goodbye", `R\[gone \(deleted\)\] goodbye`)
	p.as("ada", 0, "react #old 1 partyparrot")
	p.prints("ada", exit.Data, "react #old 1 :sadparrot:", "unknown emoji")
	p.prints("ada", 0, "history #old --json",
		`"from":"github \(bot\)".*"emoji":":partyparrot:","count":2.*"program":true`)
}

// An imported account is unclaimed until its person gives the personal invite to parley join.
func TestJoinTakesAPersonalInvite(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	p := &inProcess{T: t, dir: t.TempDir(), stdin: "a password\n", wrap: func(c app.Link) app.Link { return c }}
	var err error
	p.servers, err = startServers(t, p.dir, 1, false, nil)
	ok(t, err)
	t.Cleanup(p.servers.stop)
	p.as("ada", 0, "signup ada --password-stdin")
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.operator(chat.ImportAccount{Source: "U1", Name: "cy", Role: chat.AsMember})
	p.prints("ada", 0, "user list", `\ncy .* unclaimed\n`)
	p.prints("cy", exit.Refused, "login cy --password-stdin", "personal invite")
	link, _ := p.as("ada", 0, "user reset cy --expires 30d")
	p.stdin = link + "her password\n"
	p.prints("cy", exit.Usage, "join --name other --password-stdin", "is for the account cy")
	p.prints("cy", 0, "join --password-stdin", "^Welcome, cy")
	p.prints("ada", 0, "user list", `\ncy .* devices 1\n`)
}
