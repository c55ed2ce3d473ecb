package chatmodel_test

import (
	"testing"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// A leader may overlook a lost group mention only if no key copy reveals the loss.
func TestLostGroupMentionMustBeDetected(t *testing.T) {
	for _, c := range []struct {
		lost, want []string
	}{
		{[]string{"mentioned", "mentioned_key"}, nil},
		{[]string{"mentioned"}, []string{"user groups to an entry that its message never had"}},
	} {
		l := inPrivateRoom()
		l.said = chat.Message{} // the next command takes no evidence
		create := chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "bob"}
		l.run(chat.DeviceID{}, chat.ByOperator{Seq: 1, Command: create}, nil)
		l.run(ann, chat.Send{To: "#ops", Body: "@oncall helo"}, nil)
		for _, table := range c.lost {
			l.model.ObserveServer("n1", chatmodel.Acknowledgements{}).RecordMissingRow(table,
				uint64(l.said.Conversation), l.last)
		}
		l.run(ann, chat.Edit{In: ops, Seq: l.said.Seq, Body: "@oncall hello"}, nil)
		l.want(t, c.want...)
	}
}
