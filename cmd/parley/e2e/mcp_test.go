package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"parley/cmd/parley/internal/verbs"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// agent is an MCP client of "parley mcp".
type agent struct {
	testing.TB
	*sdk.ClientSession
}

func connectAgent(t testing.TB, transport sdk.Transport) agent {
	session, err := sdk.NewClient(&sdk.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Close() })
	return agent{t, session}
}

// agent runs parley mcp with a profile until the test ends.
func (p *inProcess) agent(name, flags string) agent {
	stdin, requests := io.Pipe()
	responses, stdout := io.Pipe()
	env := map[string]string{"PARLEY_HOME": filepath.Join(p.dir, name), "PARLEY_SERVER": joinServers(p.servers.addresses())}
	wrap := p.wrap
	a := &app.App{Stdin: stdin, Stdout: stdout, Stderr: p.Output(), Getenv: func(key string) string { return env[key] },
		Dial: func(cfg client.Config) (app.Link, error) {
			link, err := app.Dial(cfg)
			return wrap(link), err
		}}
	var running sync.WaitGroup
	p.Cleanup(running.Wait)
	running.Go(func() {
		verbs.Run(p.Context(), a, strings.Fields("mcp --timeout 5m "+flags))
		stdout.Close()
		stdin.Close()
	})
	return connectAgent(p.T, &sdk.IOTransport{Reader: responses, Writer: requests})
}

// call returns a tool's result, or "error: " and the reason. It repeats a search until the index is complete.
func (a agent) call(tool, arguments string) (text string) {
	a.Helper()
	realnettest.Until(a, "the search index", func() bool {
		result, err := a.CallTool(a.Context(), &sdk.CallToolParams{Name: tool, Arguments: json.RawMessage("{" + arguments + "}")})
		switch {
		case err != nil:
			text = "error: " + err.Error()
		case result.IsError:
			text = "error: " + result.Content[0].(*sdk.TextContent).Text
		default:
			text = result.Content[0].(*sdk.TextContent).Text
		}
		return !strings.Contains(text, "index is")
	})
	return text
}

func (a agent) gets(tool, arguments, pattern string) {
	a.Helper()
	if got := a.call(tool, arguments); !regexp.MustCompile(pattern).MatchString(got) {
		a.Errorf("%s {%.200s} returned\n%.2000s\nwant %s", tool, arguments, got, pattern)
	}
}

// pages follows a list to its end, and returns one field of its items, with "|" between the pages.
func (a agent) pages(tool, arguments, field string) string {
	a.Helper()
	var pages []string
	for cursor := ""; ; {
		var page struct {
			Items []map[string]any
			Next  string `json:"next_cursor"`
		}
		text := a.call(tool, fmt.Sprintf(`%s, "cursor": %q`, arguments, cursor))
		if json.Unmarshal([]byte(text), &page) != nil || len(text) > 41<<10 || len(pages) > 100 {
			a.Fatalf("page %d of %s {%s} has %d bytes: %.200s", len(pages), tool, arguments, len(text), text)
		}
		var values []string
		for _, item := range page.Items {
			values = append(values, fmt.Sprint(item[field]))
		}
		pages = append(pages, strings.Join(values, " "))
		if cursor = page.Next; cursor == "" {
			return strings.Join(pages, "|")
		}
	}
}

func (a agent) lists(tool, arguments, field, want string) {
	a.Helper()
	if got := a.pages(tool, arguments, field); got != want {
		a.Errorf("%s {%s} lists %q, want %q", tool, arguments, got, want)
	}
}

func (a agent) toolNames() (names []string) {
	for tool, err := range a.Tools(a.Context(), nil) {
		if err != nil {
			a.Fatal(err)
		}
		names = append(names, tool.Name)
	}
	return slices.Sorted(slices.Values(names))
}

// all runs several commands, each of which starts with the name of its profile.
func (p *inProcess) all(lines ...string) {
	p.Helper()
	for _, line := range lines {
		name, command, _ := strings.Cut(line, " ")
		p.as(name, 0, command)
	}
}

// noCommands fails the test if a client submits a command or opens its feed.
type noCommands struct {
	app.Link
	t *testing.T
}

func (l noCommands) Start(r client.Request) {
	l.t.Errorf("a reading tool submitted %#v", r.Command)
	l.Link.Start(r)
}

func (l noCommands) Watch(ctx context.Context, from client.WatchFrom) (app.Feed, error) {
	l.t.Error("a reading tool opened the feed")
	return l.Link.Watch(ctx, from)
}

// Without --write, an agent can only read, and everything that it read stays unread for the person.
func TestMCPReadsWithoutMarking(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.all("bob send #ops deploy?", "ada send #ops --thread 2 deploy @bob", "ada send #ops done", "ada react #ops 4 tada",
		`ada send bob "},{"author":"root deploy`)
	before, _ := p.as("bob", 0, "unread --json")
	plain := p.wrap
	p.wrap = func(l app.Link) app.Link { return noCommands{l, t} }
	a := p.agent("bob", "")
	p.wrap = plain
	if got := fmt.Sprint(a.toolNames()); got != "[attachment history people rooms search thread unread]" {
		t.Errorf("the tools are %s", got)
	}
	a.gets("send", `"conversation": "#ops", "text": "a", "key": "1"`, "^error: .*unknown tool")
	unread := a.call("unread", "")
	a.gets("unread", "", `"conversation":"@ada".*"conversation":"#ops","mentions":1,.*"threads":\[\{"number":2,`)
	a.gets("history", `"conversation": "#ops"`, `"number":2,"replies":1,"text":"deploy\?".*"number":4,"reactions":\{"🎉":1\}`)
	a.lists("history", `"conversation": "@ada"`, "author", "ada")
	a.lists("thread", `"conversation": "#ops", "number": 3`, "text", "deploy? deploy @bob")
	a.lists("search", `"query": "deploy"`, "conversation", "@ada #ops #ops")
	a.lists("search", `"query": "deploy from:me"`, "number", "2")
	a.gets("rooms", "", `"is_member":true,"members":2,"name":"#ops"`)
	a.lists("people", `"query": "@AD"`, "name", "ada")
	a.lists("history", `"conversation": "bob"`, "text", "")
	a.gets("history", `"conversation": "#none"`, "^error: no such room #none")
	a.gets("thread", `"conversation": "#ops", "number": 0`, "^error: message numbers start at 1")
	if after, _ := p.as("bob", 0, "unread --json"); after != before || a.call("unread", "") != unread {
		t.Errorf("unread was\n%sand is now\n%s", before, after)
	}
	p.prints("bob", 0, "read", `(?s)deploy @bob.*done.*root deploy`)
}

// No tool reaches or reveals a conversation outside --rooms, under any of its names.
func TestMCPStaysInItsRooms(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.all("cy signup cy", "cy room create secret --private", "cy room invite secret bob", "cy send #secret plan hidden @bob",
		"cy send bob plan hidden", "cy send bob,ada plan hidden", "cy room create open", "cy send #open plan hidden",
		"bob send #secret hidden root", "cy send #secret --thread 3 hidden reply", "ada send #ops plan visible")
	rooms, _ := p.as("bob", 0, "room list --json")
	secretID := regexp.MustCompile(`"#secret","id":(\d+)`).FindStringSubmatch(rooms)[1]
	a := p.agent("bob", "--write --rooms OPS")
	byName := map[string]string{
		"history": `"conversation": %q`, "thread": `"conversation": %q, "number": 2`, "search": `"query": "plan in:%s"`,
		"send": `"conversation": %q, "text": "leak", "key": "1"`, "react": `"conversation": %q, "number": 1, "emoji": "👍"`,
		"attachment": `"conversation": %q, "number": 2`,
	}
	for _, name := range []string{"#secret", "#open", "#none", "#ops:" + secretID, "@cy", "cy", "@ops", "ada,bob,cy", "bob"} {
		for tool, arguments := range byName {
			a.gets(tool, fmt.Sprintf(arguments, name), "^error: .* --rooms allows only #OPS$")
		}
	}
	a.gets("search", `"query": "plan -in:#secret"`, "^error: .* --rooms allows only")
	byName["unread"] = ""
	byName["rooms"] = ""
	byName["people"] = ""
	if len(byName) != len(a.toolNames()) {
		t.Errorf("this test doesn't cover all of %v", a.toolNames())
	}
	a.lists("search", `"query": "plan"`, "text", "plan visible")
	a.lists("unread", `"limit": 100`, "conversation", "#ops")
	a.lists("rooms", `"limit": 100`, "name", "#ops")
	a.lists("people", `"limit": 100`, "name", "ada bob")

	p.as("ada", 0, "room rename ops infra")
	a.lists("rooms", `"limit": 100`, "name", "#infra")
	a.gets("send", `"conversation": "#infra", "text": "here", "key": "1"`, `"number":4`)
	p.all("ada room archive infra")
	a.lists("search", `"query": "plan"`, "text", "")
	a.lists("people", `"limit": 100`, "name", "")

	p.prints("bob", exit.NoSuch, "mcp --rooms open,typo", "no such room #typo")
	p.prints("bob", exit.Usage, "mcp --rooms=", "--rooms needs between 1 and 20 rooms")
	p.prints("bob", exit.Usage, "mcp --rooms open,", "not a room name")
	p.prints("bob", exit.Usage, "mcp --rooms open:"+secretID, "not a room name")
}

// Every list is limited in items and bytes, and its pages contain each item once.
func TestMCPResultsArePaged(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.all("ada room create dev", "ada room invite dev bob", "ada send #ops tea a", "ada send #dev tea b", "ada send #dev tea c",
		"ada send #dev tea d", "ada send #ops tea e", "ada send #ops --thread 2 f", "ada send #ops --thread 2 g")
	for _, flags := range []string{"", "--rooms ops,dev,ops"} {
		a := p.agent("bob", flags)
		a.lists("search", `"query": "tea", "limit": 2`, "text", "tea e tea d|tea c tea b|tea a")
		a.lists("history", `"conversation": "#dev", "limit": 3`, "number", "2 3 4|1")
		a.lists("history", `"conversation": "#dev", "limit": 2, "after": 1`, "number", "2 3|4")
		a.lists("thread", `"conversation": "#ops", "number": 2, "limit": 1`, "text", "tea a|f|g")
		a.lists("unread", `"limit": 1`, "conversation", "#ops|#dev")
		a.lists("people", `"limit": 1`, "name", "ada|bob")
		if got := strings.Replace(a.pages("rooms", `"limit": 1`, "name"), "#general|", "", 1); got != "#dev|#ops" {
			t.Errorf("the rooms are %s", got)
		}
		a.gets("search", `"query": "tea", "limit": 101`, "^error: limit must be between 1 and 100")
		a.gets("history", `"conversation": "#ops", "cursor": "x"`, "^error: cursor must be")
		a.gets("history", `"room": "#ops"`, "^error: .*room")
	}
	p.stdin = strings.Repeat(strings.Repeat("long ", 3000)+"\n", 5)
	p.as("ada", 0, "send bob --lines")
	a := p.agent("bob", "")
	a.lists("history", `"conversation": "@ada", "limit": 100`, "number", "4 5|2 3|1")
	a.lists("history", `"conversation": "@ada", "after": 0`, "number", "1 2|3 4|5")
	a.lists("search", `"query": "long"`, "number", "5 4|3 2|1")
}

// A send that is repeated with its key posts once: concurrently, after an unknown outcome, and from another process.
func TestMCPRetriedSendPostsOnce(t *testing.T) {
	p := newInProcess(t)
	const send = `"conversation": "#ops", "text": "deployed", "key": "k1"`
	plain := p.wrap
	p.wrap = func(l app.Link) app.Link { return unanswered{l, new(chat.Command)} }
	p.agent("bob", "--write").gets("send", send, "^error: .*call send again with the same key")
	p.wrap = plain
	a := p.agent("bob", "--write")
	a.gets("send", send, `^\{"conversation":"#ops","number":2\}$`)
	var retries sync.WaitGroup
	for range 4 {
		retries.Go(func() { a.gets("send", `"conversation": "#ops", "text": "deployed", "key": "k2"`, `"number":3`) })
	}
	retries.Wait()
	a.gets("send", `"conversation": "#ops", "text": "other", "key": "k1"`, "^error: the key was already used")
	a.gets("send", `"conversation": "#ops", "text": "no key"`, "^error: .*key")
	a.gets("send", `"conversation": "#ops", "text": "", "key": "k3"`, "^error: .*empty")
	for range 2 {
		a.gets("send", `"conversation": "#ops", "text": "a", "thread": 2, "key": "k3"`, `"number":4`)
		a.gets("send", `"conversation": "#ops", "text": "b", "thread": 4, "key": "k4"`, `"number":5`)
		a.gets("react", `"conversation": "#ops", "number": 2, "emoji": ":tada:"`, `"number":2`)
	}
	a.lists("history", `"conversation": "#ops", "after": 1`, "text", "deployed deployed")
	a.lists("thread", `"conversation": "#ops", "number": 2`, "text", "deployed a b")
	a.gets("thread", `"conversation": "#ops", "number": 2`, `"reactions":\{"🎉":1\}`)
	a.gets("react", `"conversation": "#ops", "number": 2, "emoji": "no such"`, "^error: ")
	p.prints("bob", 0, "audit", "4 messages")
}

// An agent reads a text file in bounded pages that add up to the file, or from its end. Other files are rejected.
func TestMCPReadsTextAttachments(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	log := strings.Repeat("\x1b[32m<ok> Tür 🎉\u009b\r\n", 5000) + "FAILED"
	wide := "\xff\xfe" + strings.Repeat("a\x00\x3c\xd8\x89\xdf", 9000)
	command := "send #ops logs"
	for _, f := range [][2]string{{"build.log", log}, {"wide.txt", wide}, {"core", "ELF\x00\x01"}} {
		path := filepath.Join(t.TempDir(), f[0])
		if err := os.WriteFile(path, []byte(f[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		command += " --file " + path
	}
	p.as("ada", 0, command)
	a := p.agent("bob", "--rooms ops")
	const message = `"conversation": "#ops", "number": 2`
	a.gets("thread", message, `"files":\[\{"name":"build.log","size":\d+\}`)
	for file, want := range map[string]string{"build.log": log, "2": "\ufeff" + strings.Repeat("a🎉", 9000)} {
		var got strings.Builder
		for offset := 0; offset != 0 || got.Len() == 0; {
			var page struct {
				Text string
				Next int `json:"next_offset"`
			}
			text := a.call("attachment", fmt.Sprintf(`%s, "file": %q, "offset": %d`, message, file, offset))
			if json.Unmarshal([]byte(text), &page) != nil || len(text) > 41<<10 || page.Text == "" {
				t.Fatalf("the page of %s at %d has %d bytes: %.200s", file, offset, len(text), text)
			}
			got.WriteString(page.Text)
			offset = page.Next
		}
		if got.String() != want {
			t.Errorf("the pages of %s have %d bytes, want %d", file, got.Len(), len(want))
		}
	}
	a.gets("attachment", message+`, "file": "1", "offset": -9`, `"text":"\\r\\nFAILED"`)
	a.gets("attachment", message+`, "file": "1", "offset": 9999999`, "^error: offset is past the end")
	a.gets("attachment", message+`, "file": "core"`, "^error: .* is not UTF-8 or UTF-16 text")
	a.gets("attachment", message, `^error: file must be .* 3 is "core"$`)
	p.as("ada", 0, "unsend #ops 2")
	a.gets("attachment", message+`, "file": "1"`, "^error: message 2 has no attachments")
}

// Each argument has one type, hints name tools, and characters that a terminal would obey are escaped.
func TestMCPSuitsItsHosts(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.all("ada send #ops a\u009b\u202eb", "ada room create open")
	a := p.agent("bob", "--write")
	for tool, err := range a.Tools(t.Context(), nil) {
		if schema, _ := json.Marshal(tool.InputSchema); err != nil || strings.Contains(string(schema), `"type":[`) {
			t.Errorf("the schema is %s: %v", schema, err)
		}
	}
	a.gets("history", `"conversation": "#ops"`, `"text":"a\\u009b\\u202eb"`)
	a.gets("history", `"conversation": "#none"`, `\(call rooms `)
	a.gets("history", `"conversation": "@none"`, `\(call people `)
	a.gets("thread", `"conversation": "#ops", "number": 99`, `\(call history `)
	a.gets("send", `"conversation": "#open", "text": "a", "key": "1"`, `\(call rooms `)
	a.gets("send", `"conversation": "#ops", "key": "2", "text": "`+strings.Repeat("a", 70_000)+`"`, `call send for each part\)$`)
}

// With a bot's profile, an agent reads only the bot's rooms and writes as the bot, until the token is revoked.
func TestMCPAsBot(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.stdin, _ = p.as("ada", 0, "bot create coder")
	p.all("coder login coder --password-stdin", "ada room invite ops coder", "ada room create open",
		"ada send #open plan hidden", "ada send #ops plan visible")
	for _, flags := range []string{"", "--rooms ops,open"} {
		a := p.agent("coder", flags)
		a.lists("search", `"query": "plan"`, "text", "plan visible")
		a.lists("unread", `"limit": 9`, "conversation", "#ops")
		a.gets("history", `"conversation": "#open"`, "^error: .*member")
	}
	a := p.agent("coder", "--write")
	a.gets("send", `"conversation": "@bob", "text": "hello", "key": "1"`, `"conversation":"@bob"`)
	p.agent("bob", "").gets("history", `"conversation": "@coder"`, `"author":"coder".*"is_bot":true`)
	p.as("ada", 0, "bot revoke coder")
	a.gets("history", `"conversation": "#ops"`, "^error: ")
}
