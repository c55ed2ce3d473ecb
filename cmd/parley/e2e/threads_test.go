package e2e

import (
	"bufio"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// step is a command, its exit code, and a regular expression for all that it prints. With ! before it,
// that must not match.
type step struct {
	who  string
	exit int
	line string
	want string
}

func (p *inProcess) play(steps []step) {
	p.Helper()
	for _, s := range steps {
		stdout, stderr := p.as(s.who, s.exit, s.line)
		expr, not := strings.CutPrefix(s.want, "!")
		if regexp.MustCompile("(?m)"+expr).MatchString(stdout+stderr) == not {
			p.Fatalf("%s: parley %s prints\n%s%swant %s", s.who, s.line, stdout, stderr, s.want)
		}
	}
}

// completes demands what a shell is offered first at the end of a line.
func (p *inProcess) completes(who, line, want string) {
	p.Helper()
	words := strings.Fields(line)
	args := append([]string{"__complete", words[0], "--timeout", "5m"}, words[1:]...)
	out, err := parley(p, filepath.Join(p.dir, who), p.servers.addresses(), args...).Output()
	if !strings.HasPrefix(string(out), want+"\n") {
		p.Errorf("%s completes to %q, %v; want %q", line, out, err, want)
	}
}

// Reactions and pins are given once however they are spelt, and a pipe's lines stay as they were.
func TestReactionsAndPins(t *testing.T) {
	tier.Slow(t)
	newInProcess(t).play([]step{
		{"ada", 0, "send #ops shipped", ""},
		{"bob", 0, "react #ops 2 tada", `^You reacted with 🎉 to message 2 in #ops\.$`},
		{"bob", 0, "react #ops last 🎉 --json", `"state":"reacted","pos":\d+,"conv":"#ops","seq":2,"emoji":"🎉"}`},
		{"ada", 0, "react --room ops 2 :tada:", ""},
		{"ada", 0, "react #ops 2 :+1::skin-tone-4:", "👍🏽"},
		{"bob", 0, "react #ops 2 -1", "👎"},
		{"bob", 0, "react #ops 2 -1 --remove", "Removed your"},
		{"bob", exit.Data, "react #ops 2 tadda", `unknown emoji "tadda"\n.*tada`},
		{"bob", exit.Data, "react #ops 2 é", `unknown emoji "é"`},
		{"bob", exit.Data, "react #ops 2 👍👍", "a reaction must be a single emoji"},
		{"bob", exit.Data, "react #ops 9 tada", "there is no message 9"},
		{"bob", 0, "pin #ops 2", `^Pinned message 2 in #ops\.$`},
		{"bob", 0, "history #ops --limit 1", `\A   2 .* R\[#ops ada\] shipped\n\z`},
		{"bob", 0, "pins #ops --json",
			`"body":"shipped","reactions":\[{"emoji":"🎉","count":2,"names":\["bob","ada"\],"mine":true},` +
				`{"emoji":"👍🏽","count":1,"names":\["ada"\]}\],"pinned_by":"bob"}\n\z`},
		{"ada", 0, "unpin #ops 2 --json", `"state":"unpinned"`},
		{"ada", 0, "pins #ops", `\AThere are no pinned messages.`},
	})
}

// A number that is a reply leads into its thread, also under a key. Scripts get replies as messages
// unless they ask otherwise.
func TestThreads(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.stdin = "late\n"
	p.play([]step{
		{"ada", 0, "send #ops deploy?", ""},
		{"bob", 0, "send #ops --thread 2 now --json", `"seq":3,.*"thread":2}`},
		{"bob", 0, "send #ops --thread 3 --also --id k done --json", `"seq":4,.*"thread":2,"also":true}`},
		{"bob", 0, "send #ops --thread 3 --also --id k done --json", `"seq":4,.*"thread":2,"also":true}`},
		{"bob", exit.Data, "send #ops --thread 3 --id k other", "already used for a different message"},
		{"bob", 0, "send #ops --thread 4 --lines --json", `"seq":5,.*"thread":2}`},
		{"bob", exit.Usage, "send #ops --also hi", "--also requires --thread"},
		{"bob", exit.Usage, "send #ops --thread 0 hi", "expected a message number"},
		{"bob", exit.Data, "history #ops --thread 9", "there is no message 9"},
		{"ada", 0, "history #ops --limit 1", `\A   5 .* R\[#ops bob\] \(re ada: "deploy\?"\) late\n\z`},
		{"ada", 0, "history #ops --no-replies --limit 2", `\A   2 .*\n   4 .*\n\z`},
		{"ada", 0, "history #ops --thread 3 --limit 1 --json",
			`\A.*"seq":2,.*"replies":3,"last_reply":5,.*"repliers":\["bob"\],"following":true,` +
				`"unread_replies":3}\n.*"seq":5,.*"reply":2,.*"thread":2}\n\z`},
		{"ada", 0, "unread #ops --json", `"unread":1,"mentions":0,.*"unread_replies":2}`},
		{"ada", 0, "mark read #ops 4 --thread 3", `^Marked thread 2 in #ops as read up to message 4\.$`},
		{"ada", 0, "threads", `\A   2 .* deploy\?  \[thread 2: 3 replies \(1 new\) from bob, last .*\]\n\z`},
		{"ada", 0, "read --json", `"seq":3,.*"thread":2}\n.*"thread":2,"also":true}`},
		{"ada", 0, "threads", "There are no new replies in the threads you follow."},
		{"ada", 0, "unfollow #ops 5 --json", `"state":"unfollowed",.*"thread":2}`},
		{"ada", 0, "threads --all", "You are not following any threads."},
		{"ada", 0, "follow #ops 2", `^You are following thread 2 in #ops\.$`},
		{"bob", 0, "send #ops --thread 2 again", ""},
		{"ada", 0, "mark all-read", "Marked 1 thread as read"},
		{"ada", 0, "threads", "There are no new replies in the threads you follow."},
	})
}

// In a thread, your last message is your last one there.
func TestLastMessageInThread(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{{"ada", 0, "send #ops deploy?", ""}, {"ada", 0, "send #ops --thread 2 nwo", ""},
		{"ada", 0, "send #ops lunch", ""}})
	p.stdin = "\\thread #ops 2\n\\edit now\n\\unsend .\n"
	p.play([]step{{"ada", 0, "", `Message 3 to #ops is now: now\n(.*\n)*Deleted message 3 in #ops`}})
}

// @channel and a quote of one's message are mentions. A script is not asked, and code mentions nobody.
func TestMentions(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"bob", 0, "send #ops ready", ""},
		{"ada", 0, "send #ops @channel lunch", ""},
		{"ada", 0, "send #ops --reply 2 good", ""},
		{"ada", 0, "edit #ops last fine", ""},
		{"ada", 0, "send #ops `@here`", ""},
		{"bob", 0, "read --json",
			`"seq":3,.*"mention":true,.*\n.*"seq":4,.*"mention":true,.*\n(.*"t":"edit".*\n)?.*"seq":5,.*@here.?"}\n\z`},
		{"bob", 0, "mentions", `\A   4 .* fine \(edited\)\n   3 .* @channel lunch\n\z`},
	})
}

// The same people have the same group, however its name is typed. Scripts get its whole name.
func TestGroups(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"cy", 0, "signup cy", ""},
		{"cy", 0, "history ada,bob", `\A\z`},
		{"cy", 0, "send bob,ada lunch --json", `"conv":"ada,bob,cy","seq":1,`},
		{"bob", 0, "send @cy,@ada,bob yes @ada", `^S\[ada,bob,cy\] yes @ada$`},
		{"bob", 0, "edit cy,ada last sure @ada", "^Message 2 to ada,bob,cy is now"},
		{"bob", 0, "react ada,cy 1 +1 --json", `"conv":"ada,bob,cy"`},
		{"bob", exit.NoSuch, "send ada,nobody hi", "does not exist"},
		{"bob", exit.Data, "send ada,bob hi", "a group DM needs 3 to 9"},
		{"ada", 0, "unread", `^ada,bob,cy  2 unread, 1 mention$`},
		{"ada", 0, "search lunch --in bob,cy --json", `"conv":"ada,bob,cy","seq":1,"from":"cy",`},
		{"ada", 0, "search lunch in:@cy,bob", `R\[ada,bob,cy cy\] lunch`},
		{"ada", 0, "read cy,bob", `\AR\[ada,bob,cy cy\] lunch\nR\[ada,bob,cy bob\] sure @ada \(edited\)\n\z`},
	})
	p.completes("ada", "send bob,c", "bob,cy")
	p.completes("ada", "react bob 1 :tad", ":tada:")
}

// A closed group is read by its plain names, shown with its address, and refuses messages as closed.
func TestClosedGroup(t *testing.T) {
	tier.Slow(t)
	const closed = `the group DM "ada,bob,eve" is closed.*\nhint: .* parley history ada,bob,eve:\d+`
	p := newInProcess(t)
	p.play([]step{
		{"eve", 0, "signup eve", ""},
		{"eve", 0, "send ada,bob lunch", ""},
		{"bob", 0, "pin ada,eve 1", ""},
		{"eve", 0, "delete-account --yes", ""},
		{"bob", 0, "history eve,ada", `R\[ada,bob,eve:\d+ eve.*lunch`},
		{"bob", 0, "pins ada,eve", "lunch"},
		{"bob", 0, "search lunch --in ada,eve", "lunch"},
		{"bob", 0, "files ada,eve", "This conversation has no attachments."},
		{"bob", exit.NoSuch, "download ada,eve 1", "!does not exist"},
		{"bob", exit.NoSuch, "send ada,eve hi", closed},
		{"bob", exit.NoSuch, "send ada,eve --file threads_test.go", closed},
	})
	out, _ := p.as("bob", 0, "unread ada,eve")
	address := strings.Fields(out)[0]
	p.types("bob", "\\thread @ada,eve 1\n", 0, "lunch")
	p.types("bob", "\\thread @ada,eve 1 hi\n", exit.NoSuch, "is closed")
	p.types("bob", "@"+address+" hi\n", exit.NoSuch, "is closed")
	p.play([]step{
		{"bob", exit.NoSuch, "send " + address + " hi", "is closed"},
		{"eve", 0, "signup eve", ""},
		{"eve", 0, "send ada,bob dinner", ""},
		{"bob", 0, "history ada,eve", `\A.*R\[ada,bob,eve eve\] dinner\n\z`},
		{"eve", 0, "delete-account --yes", ""},
		{"bob", exit.NoSuch, "history ada,eve", closed + `, or parley history ada,bob,eve:\d+$`},
		{"bob", 0, "history " + address, `R\[` + address + ` eve.*lunch`},
	})
}

// A room's name may be long and in any script. Messages that waited in the inbox are found, and shown,
// under its new name.
func TestRenamedRoom(t *testing.T) {
	tier.Slow(t)
	name := "#" + strings.Repeat("ä", 80)
	p := newInProcess(t)
	p.play([]step{
		{"ada", 0, "send #ops before", ""},
		{"bob", 0, "read --peek", "before"},
		{"ada", 0, "room rename ops " + name, ""},
		{"ada", 0, "send #" + strings.Repeat("A\u0308", 80) + " after", ""},
		{"bob", 0, "read #ops", `R\[` + name + ` ada\] before\n(.*\n)*R\[` + name + ` ada\] after\n\z`},
		{"bob", exit.Data, "send " + name + "ä hi", "up to 80 characters"},
	})
	p.completes("bob", "history #Ä", "#Ä"+strings.Repeat("ä", 79))
}

// watch starts parley watch. What it returns skips to the next line that contains a text, and gives that
// and the lines before it.
func (p *inProcess) watch(who string, args ...string) (until func(text string) []string) {
	watch := parley(p, filepath.Join(p.dir, who), p.servers.addresses(),
		append([]string{"watch", "--timeout", "2m"}, args...)...)
	pipe, _ := watch.StdoutPipe()
	ok(p.T, watch.Start())
	late := time.AfterFunc(2*time.Minute, func() { _ = watch.Process.Signal(os.Kill) })
	p.Cleanup(func() {
		late.Reset(0)
		_ = watch.Wait()
	})
	lines := bufio.NewScanner(pipe)
	return func(text string) (seen []string) {
		p.Helper()
		for lines.Scan() {
			seen = append(seen, lines.Text())
			if strings.Contains(lines.Text(), text) {
				return seen
			}
		}
		p.Fatalf("watch never printed %q, but %q", text, seen)
		return nil
	}
}

// watch --live also prints changes of messages, of the conversations that it watches. It follows a room
// that is renamed.
func TestWatchLive(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{{"ada", 0, "send bob psst", ""}, {"ada", 0, "send #ops shipped", ""}})
	until := p.watch("bob", "#ops", "--live")
	until("shipped")
	p.play([]step{{"ada", 0, "pin bob 1", ""}, {"ada", 0, "react #ops 2 tada", ""}})
	const want = `"conv":"#ops","seq":2,"reactions":[{"emoji":"🎉","count":1,"names":["ada"]}]}`
	if got := until("")[0]; !strings.HasPrefix(got, `{"v":1,"t":"activity",`) || !strings.HasSuffix(got, want) {
		t.Errorf("watch prints %q, want %q", got, want)
	}
	p.play([]step{{"ada", 0, "room rename ops run", ""}, {"ada", 0, "send #run moved", ""}})
	until(`"conv":"#run","seq":4,`)
	p.play([]step{{"ada", 0, "pin #run 2", ""}})
	until(`"conv":"#run","seq":2,"reactions"`)
}

// A reply that a restore has lost goes into its thread again, also under the root's new number. It never goes into the
// thread of a message that has taken the root's number. A group that was lost is made again.
func TestLostRepliesKeepTheirThreads(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{{"cy", 0, "signup cy", ""}, {"bob", 0, "send #ops kept", ""}})
	restore := backUp(t, p.servers)
	p.play([]step{
		{"bob", 0, "send #ops gone", ""},
		{"ada", 0, "send #ops mine", ""},
		{"ada", 0, "send #ops --thread 2 --also to-kept", ""},
		{"ada", 0, "send #ops --thread 3 to-gone", ""},
		{"ada", 0, "send #ops --thread 4 to-mine", ""},
		{"ada", 0, "send bob,cy lunch", ""},
	})
	p.servers.stop()
	restore()
	p.play([]step{
		{"bob", 0, "send #ops other", ""},
		{"bob", 0, "send #ops more", ""},
		{"ada", exit.No, "audit", "to #ops in thread 2: to-kept"},
		{"ada", 0, "audit --resend --json",
			`\A.*"seq":5,.*"}\n.*"thread":2,"also":true}\n.*"seq":7,.*"}\n.*"thread":5}\n.*"conv":"ada,bob,cy","seq":1,`},
	})
}
