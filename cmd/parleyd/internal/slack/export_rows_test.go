package slack

import (
	"fmt"
	"slices"
	"testing"

	"parley/core/chat"
)

// An imported group had an ada who is deleted. The export names her, and not the ada who lives here and would get to
// read the group.
func TestExportNamesNoNamesakeInAGroup(t *testing.T) {
	state := chat.New(chat.DefaultSettings())
	index := uint64(1)
	apply := func(cmd chat.Command) chat.Result {
		var out chat.Outcome
		index++
		state.ApplyInternal(chat.Stamp{Index: index, Level: chat.NewestLevel}, cmd, &out)
		if out.Result.Code != chat.OK {
			t.Fatalf("%+v: %s", cmd, out.Result.Code)
		}
		state.Flush(out.Effects)
		return out.Result
	}
	operate := func(cmd chat.Command) chat.Result {
		return apply(chat.ByOperator{Seq: state.Admin().OperatorSeq() + 1, Command: cmd})
	}
	account := func(name string, role chat.ImportRole) chat.UID {
		return operate(chat.ImportAccount{Source: fmt.Sprint(index), Name: name, Role: role}).UID
	}
	apply(chat.Raise{Level: chat.NewestLevel})
	members := []chat.UID{account("ada", chat.AsDeleted), account("bob", chat.AsMember), account("cy", chat.AsMember)}
	account("ada", chat.AsMember)
	group := operate(chat.BeginImport{Source: "G", Name: "#group", Private: true}).Conversation
	apply(chat.ImportMessage{Conversation: group, Seq: 1, Mark: "1", Author: members[0], Date: 1, Body: "private"})
	operate(chat.FinishImport{Conversation: group, Members: members})

	from, _, _ := (&exportRows{state: state}).source(t.Context(), true)
	if got := from.Conversations[len(from.Conversations)-1]; got.ID != group || !slices.Equal(got.Members, members) {
		t.Errorf("the export has %+v, want the members %v", got, members)
	}
}
