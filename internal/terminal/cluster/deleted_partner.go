package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// The servers identify a DM with a deleted account only by its ID, and reject the account's name with E_NO_SUCH_USER,
// so the client looks up the ID after that error. Users can type lea, "lea (deleted)" or lea:57.

const deletedSuffix = " (deleted)"

// parsePartner parses lea, "lea (deleted)" or lea:57 into a name and an optional ID. Any other text is returned as the
// name.
func parsePartner(typed string) chat.Where {
	name, number, _ := strings.Cut(typed, ":")
	if id, err := strconv.ParseUint(number, 10, 63); err == nil && id > 0 {
		return chat.Where{Name: name, ID: chat.ConversationID(id)}
	}
	return chat.Where{Name: strings.TrimSuffix(typed, deletedSuffix)}
}

// conversationsWithDeleted returns the IDs of the DMs with deleted accounts that match the given name and optional
// conversation ID.
func (s *Session) conversationsWithDeleted(ctx context.Context, meant chat.Where) (ids []chat.ConversationID, _ error) {
	all, err := s.Conversations(ctx)
	for _, c := range all {
		if format.SameName(c.Name, meant.Name+deletedSuffix) && (meant.ID == 0 || meant.ID == c.ID) {
			ids = append(ids, c.ID)
		}
	}
	return ids, err
}

// CheckAddress is like CheckConversation, but accepts "lea (deleted)" or lea:57 only if that conversation exists.
// Otherwise it reports an invalid name, because scripts rely on that exit code.
func (s *Session) CheckAddress(ctx context.Context, typed string) error {
	refusal := CheckRecipient(typed)
	meant := parsePartner(typed)
	if refusal == nil || !format.ValidName(meant.Name) {
		return refusal
	}
	ids, err := s.conversationsWithDeleted(ctx, meant)
	if err != nil || len(ids) > 0 {
		return err
	}
	return refusal
}

// findDeletedPartnerDM returns the ID of the DM with the deleted account that the user named, if err is E_NO_SUCH_USER.
// Otherwise it returns 0 and err. If several deleted accounts had the name, the error lists their addresses.
func (s *Session) findDeletedPartnerDM(ctx context.Context, typed string, err error) (chat.ConversationID, error) {
	meant := parsePartner(typed)
	if !format.ValidName(meant.Name) || !problem.HasCode(err, string(chat.NoSuchUser)) {
		return 0, err
	}
	ids, _ := s.conversationsWithDeleted(ctx, meant) // on failure, the original error is kept
	switch len(ids) {
	case 0:
		s.SuggestRoom(ctx, typed, err)
		return 0, err
	case 1:
		return ids[0], nil
	}
	var addresses []string
	for _, id := range ids {
		addresses = append(addresses, fmt.Sprintf("%s:%d", meant.Name, id))
	}
	p := problem.From(err)
	p.Text = fmt.Sprintf("several deleted accounts were called %s", meant.Name)
	p.Hint = "pass one of these conversations (oldest first): " + strings.Join(addresses, ", ")
	return 0, p
}

// retryWithDeletedPartner retries a query by conversation ID if it failed because name is a deleted account. Otherwise
// it returns reply and err.
func (s *Session) retryWithDeletedPartner(
	ctx context.Context, q replica.Query, name string, reply replica.Reply, err error,
) (replica.Reply, error) {
	if withConversationAddress(q, name) == nil {
		return reply, err
	}
	id, err := s.findDeletedPartnerDM(ctx, name, err)
	if id == 0 {
		return reply, err
	}
	return s.Ask(ctx, withConversationAddress(q, fmt.Sprintf("#direct:%d", id))) // the servers parse an ID only after a room name
}

// withConversationID returns cmd with its conversation set to id, if the command is still meaningful in a DM with a
// deleted account. Otherwise it returns nil.
func withConversationID(cmd chat.Command, id chat.ConversationID) chat.Command {
	switch c := cmd.(type) {
	case chat.Unsend:
		c.In.ID = id
		return c
	case chat.ReportMessage:
		c.In.ID = id
		return c
	}
	return nil
}
