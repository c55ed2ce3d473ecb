package proctest

import (
	"regexp"
	"strings"
	"time"
)

// outputTimeout is how long a test waits for output. It only keeps a failing test from hanging.
const outputTimeout = time.Minute

// AwaitText waits until the log contains text. It fails the test if the process exits without printing the text.
func (p *Process) AwaitText(text string) {
	p.t.Helper()
	p.AwaitTextAfter(0, text)
}

// AwaitTextAfter is like AwaitText, but ignores the first offset bytes of the log.
func (p *Process) AwaitTextAfter(offset int, text string) {
	p.t.Helper()
	p.await(text, func(log string) bool { return strings.Contains(log[offset:], text) })
}

// AwaitMatch is like AwaitText for a regular expression. It returns the text of the last group in the first match, or
// the whole match if the pattern has no groups.
func (p *Process) AwaitMatch(pattern string) string {
	p.t.Helper()
	re := regexp.MustCompile(pattern)
	var match []string
	p.await(pattern, func(log string) bool {
		match = re.FindStringSubmatch(log)
		return match != nil
	})
	return match[len(match)-1]
}

// await polls instead of waking on each write, because a busy server's log is too long to search that often.
func (p *Process) await(want string, found func(log string) bool) {
	p.t.Helper()
	for begin := time.Now(); ; {
		running := p.Running() // check this first, because the log is only complete after the exit
		waited := time.Since(begin)
		switch {
		case found(p.Log.String()):
			return
		case !running:
			p.t.Fatalf("%s exited with code %d without printing %q", p.cmd, p.Wait(), want)
		case waited > outputTimeout:
			p.t.Fatalf("%s did not print %q within %v", p.cmd, want, outputTimeout)
		}
		time.Sleep(min(5*time.Millisecond+waited/4, 100*time.Millisecond))
	}
}
