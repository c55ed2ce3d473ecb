package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// A server stops if a layout or a group mention is missing, but not if only the copy of its key is.
func TestLostLayoutOrGroupMentionIsNoticed(t *testing.T) {
	for action, table := range map[string]string{"edit": "mentioned", "reply": "mentioned", "find": "message_layout"} {
		for _, lost := range []string{table, table + "_key"} {
			a, ada, bob := onDuty(t)
			a.wait(time.Second)
			a.call(replica.Call{Query: replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}}})
			send := chat.Send{To: "ada", Body: "text\nattachment"}
			post := a.call(replica.Call{Query: replica.Post{Hash: hookHash, Command: send, AttachmentsLine: 2}}).Result
			seq := a.do(ada, toOps("@oncall helo")).Result.Seq
			a.settle()
			find := replica.FindAttachments{Conversation: post.Conversation, Seq: post.Seq}
			out := a.callWithLostRow(lost, map[string]replica.Call{
				"edit":  ada.command(chat.Edit{In: ops, Seq: seq, Body: "@oncall hello"}),
				"reply": bob.command(replyTo(ops.Name, seq, "here")),
				"find":  {Bot: true, Token: session.Token(hookHash), Query: find},
			}[action])
			if strings.Contains(out.Fatal, table+" is missing") != (lost == table) {
				t.Errorf("%s without the row in %s: fatal %q", action, lost, out.Fatal)
			}
		}
	}
}
