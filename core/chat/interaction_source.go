package chat

import (
	"encoding/binary"
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/checksum"
	"parley/core/row"
)

// This file contains what feature level 14 adds to an interaction: threads, values, and private items as its source.

// FormAction is what a user did to a whole form. It is zero for a click or slash command.
type FormAction uint8

// The actions on a form.
const (
	FormSubmission FormAction = iota + 1
	FormClosed
	FormsCleared // the user closed the form together with others in its stack
)

// interactionSource is the part of an interactionRecord that has its own table. It has no row while it is zero.
type interactionSource struct {
	item       uint64 // the private reply or form that was used
	action     FormAction
	thread     uint64
	valuesSum  uint64 // distinguishes a double click from another choice in the same menu
	openedForm uint64
}

func sumOfValues(values EncodedValues) uint64 {
	if values == "" {
		return 0
	}
	sum := checksum.Of([]byte(values)).Bytes()
	return uint64(binary.LittleEndian.Uint32(sum[:]))
}

// payloadFields visits the part of a click or form action that is erased when it is claimed.
func (in *Interaction) payloadFields(v *codec.Visitor) {
	in.Button.fields(v)
	if in.Button.Input != "" || in.Values != "" || in.Item.ID != 0 || len(v.In.Rest) > 0 {
		v.Text(&in.Button.Input)
		v.Text(&in.Values)
		in.Item.fieldsForBot(v)
	}
}

// locateItem is resolveConversation for an interaction with a private reply or form. A form works without its conversation.
func (c Interact) locateItem(s *State, user *account, r *interactionRecord) Code {
	item, found := s.privateItems.findVisible(user.uid, c.Item)
	if !found || (item.Kind != PrivateReply && !item.isOpenForm()) {
		return ItemGone
	}
	r.item = item.ID
	r.bot = item.Bot
	r.version = c.Version
	if c.Submit {
		r.action = FormSubmission
	} else {
		r.button = c.Button
		r.valuesSum = sumOfValues(c.Values)
	}
	if item.Conversation == 0 || !s.canReadMessage(user, item.Conversation, 0) {
		return OK
	}
	r.conversation = item.Conversation
	r.thread = item.Thread
	if v, _ := s.view(user, Where{ID: item.Conversation}); item.Kind == PrivateReply {
		return v.refuseIfReadOnly()
	}
	return OK
}

func (c Interact) resolveItem(s *State, user *account, r *interactionRecord) Result {
	item, _ := s.privateItems.findVisible(user.uid, c.Item)
	form := item.Form.Decode()
	switch {
	case item.State == FormSubmitted:
		return Result{Code: FormBusy}
	case item.Version != c.Version || (item.Kind == PrivateForm && !s.privateItems.isOnTop(item)):
		return Result{Code: MessageChanged}
	case c.Submit && form.Submit == "":
		return Result{Code: NoSuchButton}
	case item.Kind == PrivateReply:
		form.Fields = FieldsOf(item.Buttons())
	}
	return c.resolveControl(s, user, form.Fields, item, r)
}

// FieldsOf returns the controls of a message as the fields of a form.
func FieldsOf(buttons []Button) []FormField {
	fields := make([]FormField, len(buttons))
	for i, b := range buttons {
		fields[i] = FormField{Button: b, Sends: true}
	}
	return fields
}

// resolveControl checks the control and the values of a click or submission, and stores them in its record.
func (c Interact) resolveControl(s *State, user *account, fields []FormField, item PrivateItem, r *interactionRecord) Result {
	in := Interaction{Item: item}
	if !c.Submit {
		if c.Button >= uint64(len(fields)) || !fields[c.Button].Sends || !fields[c.Button].Button.isAvailable() {
			return Result{Code: NoSuchButton}
		}
		in.Button = fields[c.Button].Button
	}
	values, refusal := c.resolveValues(s, user, fields)
	in.Values = values
	r.payload = codec.Encode(in.payloadFields)
	return refusal
}

// cancelClicksOnReply cancels the unclaimed clicks on a private reply that its bot has replaced or deleted.
func (in *Interactions) cancelClicksOnReply(item uint64) {
	for _, r := range in.records {
		if r.state == interactionWaiting && r.item == item {
			in.setState(r, interactionWithdrawn)
		}
	}
}

// reportClosed tells a bot that the caller has closed one of its forms, unless the bot is unavailable. Nobody waits for
// that interaction, so the user isn't told if it fails.
func (in *Interactions) reportClosed(x execution, form PrivateItem, action FormAction) {
	r := interactionRecord{id: x.at.Index, time: x.at.Time, date: x.at.Date, user: x.caller().uid, bot: form.Bot}
	r.interactionSource = interactionSource{item: form.ID, action: action}
	r.payload = codec.Encode((&Interaction{Item: form}).payloadFields)
	if in.refuseNewInteraction(x, Interact{}, r) == OK {
		in.add(r, x.out)
	}
}

// findClaimed returns an interaction that a bot has claimed, and may have acknowledged.
func (in *Interactions) findClaimed(bot UID, id uint64) (_ interactionRecord, found bool) {
	r, found := findRow(in.records, rowKey{id})
	return r, found && r.bot == bot && r.state >= interactionClaimed && r.isAwaited()
}

// PlaceOf returns the conversation in which a claimed interaction happened, or 0 if that is unknown.
func (in *Interactions) PlaceOf(bot UID, id uint64) ConversationID {
	if r, found := in.findClaimed(bot, id); found {
		return r.conversation
	}
	return 0
}

func (in *Interactions) mayEcho(bot UID, c RespondPublicly) bool {
	r, found := in.findClaimed(bot, c.EchoOf)
	isSamePlace := r.user == c.User && r.conversation == c.In && r.thread == c.Thread
	return found && r.isCommand() && r.state == interactionClaimed && isSamePlace
}

func (in *Interactions) noteOpenedForm(r interactionRecord, form uint64) {
	r.openedForm = form
	in.put(r)
}

func (in *Interactions) acknowledge(id uint64) {
	r, _ := findRow(in.records, rowKey{id})
	in.setState(r, interactionAcknowledged)
}

// storedSource is a row of interactionSourceTable.
type storedSource struct {
	id uint64
	interactionSource
}

func (v *storedSource) columns(c *columnVisitor) {
	c.number("entry", &v.id)
	c.number("item", &v.item)
	c.number("form_action", &v.action)
	c.number("thread", &v.thread)
	c.number("values_sum", &v.valuesSum)
	c.number("opened_form", &v.openedForm)
}

func (r interactionRecord) hasSource() bool { return r.interactionSource != interactionSource{} }

func (in *Interactions) touchSource(r interactionRecord) {
	if r.hasSource() {
		in.s.touchRow(interactionSourceTable, r.key())
	}
}

func (r interactionRecord) sourceRow() row.Row {
	return rowOf(interactionSourceTable, &storedSource{r.id, r.interactionSource})
}

var interactionSourceTable = &row.Table{Name: "interaction_source", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedSource))}

// The rows of this table are deleted with those of interactionTable, and are not salvaged either.
var interactionSourceState = &table{
	Table: interactionSourceTable, check: checkedElsewhere, forget: outlivesAccounts, salvage: salvagedElsewhere,
	loadRow: func(s *State, values []row.Value) error {
		var stored storedSource
		readRow(values, &stored)
		i, found := searchRows(s.interactions.records, rowKey{stored.id})
		if !found || stored.action > FormsCleared {
			return fmt.Errorf("interaction %d cannot have this source", stored.id)
		}
		s.interactions.records[i].interactionSource = stored.interactionSource
		return nil
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		r, _ := findRow(s.interactions.records, key)
		return r.sourceRow(), r.hasSource()
	},
	rows: func(s *State, each func(row.Row)) {
		for _, r := range s.interactions.records {
			if r.hasSource() {
				each(r.sourceRow())
			}
		}
	},
	restore: restoresNothingPending,
}
