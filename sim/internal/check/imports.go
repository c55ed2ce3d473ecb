package check

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The "imports" checker verifies that an imported conversation equals its export when it becomes visible, however often
// the importer was killed. Servers must report earlier import runs and the result of each batch accurately. Package
// chatmodel checks that unfinished imports are hidden, and that imports cause no events, unread counts or
// notifications.

const ofImports = "imports"

func importsChecker() Checker {
	return Checker{
		Name:   ofImports,
		Demand: "an imported conversation matches its export, appears once, and is invisible until it is complete",
		Begin: func(k *Checks) Hooks {
			return Hooks{Applied: k.checkImportCommand, Answered: k.checkImportBatchResponse}
		},
	}
}

// ImportBegins records the export with which imported conversations are compared.
func (k *Checks) ImportBegins(ws *chatmodel.Workspace) {
	k.importedWorkspaces = append(k.importedWorkspaces, ws)
}

func (k *Checks) checkImportCommand(a AppliedCommand) {
	if a.Outcome.Result.Code != chat.OK || k.reporter.Failed() {
		return
	}
	m := k.Ledger.Model
	index := uint64(a.Entry.Index)
	switch c := unwrapOperatorCommand(a.Command).(type) {
	case chat.ImportAccount:
		if uid := a.Outcome.Result.UID; uint64(uid) == index {
			k.Ledger.passwords[uid] = []Password{{"", a.Entry.Index}}
		}
	case chat.ImportMessage:
		if c.Late.Update != 0 {
			k.recordImportUpdateStep(a, c)
		} else if m.MessageOf(index) != nil {
			if k.Ledger.Model.IsSweeping() {
				k.fail(ofImports,
					"a message was imported during the sweep of an erased account, instead of waiting\nit is entry %d",
					index)
			}
			call := describe.Call(c)
			call.Dev = lin.Operator
			call.Dseq = importDseqBase + index
			k.operatorEvents = append(k.operatorEvents, OperatorCommand{Call: call, At: a.Entry.Index, Result: a.Outcome.Result})
		}
	case chat.FinishRestore:
		if v := m.Conversation(c.Finish.Conversation); v.Importing(index - 1) {
			k.checkEqualsExport(v)
		}
	case chat.FinishLimitedImport:
		if v := m.Conversation(c.Finish.Conversation); v.Importing(index - 1) {
			k.checkEqualsExport(v)
		}
	case chat.FinishImport:
		if v := m.Conversation(c.Conversation); v.Importing(index - 1) {
			k.checkEqualsExport(v)
		}
	}
}

// recordImportUpdateStep records a step of an import update for the linearizability checker, if the step created or edited a
// message. The event uses that message's sequence number.
func (k *Checks) recordImportUpdateStep(a AppliedCommand, c chat.ImportMessage) {
	m := k.Ledger.Model
	index := uint64(a.Entry.Index)
	if m.HasApplied(&c, index-1) {
		return
	}
	if k.Ledger.Model.IsSweeping() {
		k.fail(ofImports,
			"an import update was applied during the sweep of an erased account, instead of waiting\nit is entry %d",
			index)
	}
	msg := m.Conversation(c.Conversation).ImportedMessages()[c.Seq-1]
	call := describe.Call(c)
	call.Kind = lin.AdminImportLate
	call.Dev = lin.Operator
	call.Dseq = importDseqBase + index
	call.Seq = msg.Seq
	if c.Root != 0 {
		call.Root = msg.ReplyTo
	}
	if c.Late.Amends {
		call.Kind = lin.AdminImportEdit
	}
	if msg.Index == index || msg.At(index).Edited == index {
		k.operatorEvents = append(k.operatorEvents, OperatorCommand{Call: call, At: a.Entry.Index, Result: a.Outcome.Result})
	}
}

// importDseqBase is the offset for the command numbers of imported messages in a linearizability history. No operator's
// command has such a high number.
const importDseqBase = 1 << 32

// unwrapOperatorCommand returns the command inside a chat.ByOperator, or cmd itself if it is not one.
func unwrapOperatorCommand(cmd chat.Command) chat.Command {
	if by, ok := cmd.(chat.ByOperator); ok {
		return by.Command
	}
	return cmd
}

func (k *Checks) checkEqualsExport(v *chatmodel.Conversation) {
	for _, ws := range k.importedWorkspaces {
		for _, ch := range ws.Channels {
			if ch.Begin.Source != v.Source {
				continue
			}
			k.Looked(ofImports)
			if diff := k.Ledger.Model.DescribeImportDifference(ws, ch, v); diff != "" {
				k.fail(ofImports, "an imported conversation differs from its export\nconversation %d: %s",
					v.ID, diff)
			}
		}
	}
}

// CheckImportState verifies that the import state which a server reports to an importer matches the entries that the server has
// applied.
func (k *Checks) CheckImportState(s *view.Server, site *chat.ImportSite) {
	k.Looked(ofImports)
	if diff := k.Ledger.Model.DescribeImportStateDifference(site, uint64(s.Status.Applied)); diff != "" {
		k.fail(ofImports,
			"n%d gave an importer a record of earlier imports that differs from the log\nit has applied %d entries\n%s",
			s.ID, s.Status.Applied, diff)
	}
}

// checkImportBatchResponse verifies that an acknowledged batch is fully imported, and that a rejected batch is imported up to the
// message that a log entry rejected.
func (k *Checks) checkImportBatchResponse(a Response) {
	q, ok := a.Call.Query.(replica.ImportMessages)
	if !ok || !isFinalClass(a.Reply.Class) {
		return
	}
	k.Looked(ofImports)
	m := k.Ledger.Model
	r := a.Reply
	pos := uint64(a.Reply.Pos.Index)
	i := slices.IndexFunc(q.List, func(msg chat.ImportMessage) bool {
		refused := r.Class == session.Rejected && msg.Conversation == r.Result.Conversation && msg.Seq == r.Result.Seq
		return refused || !m.HasApplied(&msg, pos)
	})
	switch _, decided := m.CommandAt(pos); {
	case r.Class == session.Applied && i >= 0:
		k.fail(ofImports,
			"n%d acknowledged an import batch, but one of its messages was not imported\nmissing at entry %d: %s",
			a.Server.ID, pos, describe.Command(q.List[i]))
	case r.Class == session.Applied:
	case i < 0 || r.Result != decided || decided.Conversation != q.List[i].Conversation || decided.Seq != q.List[i].Seq:
		k.fail(ofImports,
			"n%d rejected an import batch, although the log did not reject its next message\nresponse: %s at entry %d",
			a.Server.ID, r.Code, pos)
	}
}
