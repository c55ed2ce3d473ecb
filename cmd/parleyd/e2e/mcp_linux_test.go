package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// mcpClient starts the server that CONFIG describes once for each protocol era, calls every tool and prints a
// transcript. The SDK checks each result against the tool's output schema.
const mcpClient = `
const { Client } = require('@modelcontextprotocol/client');
const { StdioClientTransport } = require('@modelcontextprotocol/client/stdio');

async function talk(mode, moreArgs, calls) {
  const { command, args } = JSON.parse(process.env.CONFIG).mcpServers.parley;
  const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode } });
  await client.connect(new StdioClientTransport({ command, args: [...args, ...moreArgs], env: process.env }));
  console.log('$', command, ...args, ...moreArgs, '# protocol', client.getNegotiatedProtocolVersion());
  console.log('tools:', (await client.listTools()).tools.map((tool) => tool.name).join(' '));
  for (const [name, input] of calls) {
    const result = await client.callTool({ name, arguments: input });
    console.log('>', name, JSON.stringify(input));
    console.log('<', result.isError ? 'error: ' + result.content[0].text : JSON.stringify(result.structuredContent));
  }
  await client.close();
}

const reply = ['send', { conversation: '#ops', thread: 3, text: 'The migration timed out.', key: 'a1' }];
(async () => {
  await talk('legacy', [], [
    ['rooms', {}], ['people', { query: 'ada' }], ['history', { conversation: '#ops', limit: 1 }],
    ['search', { query: 'deploy from:@ada' }], ['unread', {}], ['history', { conversation: '@ada' }],
  ]);
  await talk('auto', ['--write'], [
    reply, reply, ['react', { conversation: '#ops', number: 3, emoji: ':eyes:' }],
    ['thread', { conversation: '#ops', number: 3 }],
  ]);
})();
`

// The official TypeScript SDK's client uses every tool, with the configuration in the manual.
func TestMCPWithTypeScriptSDK(t *testing.T) {
	tier.Nightly(t, "api")
	requireOnlyLoopback(t, "api")
	c := startHooked(t, "mcp-js")
	bin := t.TempDir()
	parley := proctest.Build(t, bin, "cmd/parley")
	page, err := os.ReadFile("../../../docs/programming/mcp.md")
	wantNil(t, err)
	env := []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "PARLEY_HOME=" + filepath.Join(bin, "home"),
		"PARLEY_SERVER=" + strings.Join(c.Addresses, ","),
		"CONFIG=" + string(regexp.MustCompile("(?s)```json\n(.*?)```").FindSubmatch(page)[1])}
	run := func(program string, args ...string) string {
		cmd := exec.Command(program, args...)
		cmd.Env = env
		cmd.Stdin = strings.NewReader("a long password\n")
		return proctest.Output(t, cmd)
	}
	run(parley, "signup", "bob", "--password-stdin")
	c.ada.changes(chat.CreateRoom, "#dev")
	c.ada.does(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: "bob"})
	c.ada.does(chat.Send{To: "#ops", Body: "@bob why did the deploy fail?"})

	transcript := run("mcp-js", "-e", mcpClient)
	t.Log("\n" + transcript)
	for want, times := range map[string]int{
		"tools: attachment history people rooms search thread unread\n":            1,
		"tools: attachment history people react rooms search send thread unread\n": 1,
		`"text":"@bob why did the deploy fail?"`:                                   3,
		`"mentions":1`:                                                             1,
		`< {"conversation":"#ops","number":4}`:                                     2,
		`"reactions":{"👀":1},"replies":1`:                                          1,
		"< error: ":                                                                1,
		"--rooms allows only #ops, #dev":                                           1,
	} {
		if got := strings.Count(transcript, want); got != times {
			t.Errorf("the transcript contains %q %d times, want %d", want, got, times)
		}
	}
}
