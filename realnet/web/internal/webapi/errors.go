package webapi

import (
	"cmp"
	"errors"
	"net/http"

	"parley/core/chat"
	"parley/core/replica"
)

// apiError is the only error type that a method returns. Permanent errors use HTTP status 200, because Slack's Node
// client retries any other status for half an hour.
type apiError struct {
	status  int
	code    string // Slack's error code
	detail  string
	afterMs int64
}

func (e *apiError) Error() string { return e.code }

func slackError(word, detail string) error {
	return &apiError{status: http.StatusOK, code: word, detail: detail}
}

func isPermanent(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.status == http.StatusOK
}

func hasErrorCode(err error, word string) bool { return err != nil && err.Error() == word }

// remapError replaces the error code usual with word, for methods in which Slack uses a different code.
func remapError(err error, usual, word string) error {
	if e, ok := errors.AsType[*apiError](err); ok && e.code == usual {
		return slackError(word, e.detail)
	}
	return err
}

var (
	errNoChannel = slackError("channel_not_found", "")
	errNoMessage = slackError("message_not_found", "")
	errNoUser    = slackError("user_not_found", "")
	errArchived  = slackError("is_archived", "")
	errNotMember = slackError("not_in_channel", "")
	errBadCursor = slackError("invalid_cursor", "")
)

var slackErrorCodes = map[chat.Code]string{
	chat.Suspended:        "account_inactive",
	chat.NoSuchRoom:       "channel_not_found",
	chat.NoSuchUser:       "channel_not_found",
	chat.Recreated:        "channel_not_found",
	chat.NotMember:        "not_in_channel",
	chat.NoSuchMessage:    "message_not_found",
	chat.Unsent:           "message_not_found",
	chat.Empty:            "no_text",
	chat.TooLarge:         "msg_too_long",
	chat.TooLate:          "edit_window_closed",
	chat.PollHasVotes:     "cant_update_message",
	chat.BadEmoji:         "invalid_name",
	chat.TooManyReactions: "too_many_emoji",
	chat.RoomFull:         "too_many_members",
	chat.DailyLimit:       "message_limit_exceeded",
	chat.QueueFull:        "message_limit_exceeded",
	chat.NoSuchFile:       "file_not_found",
	chat.BadName:          "invalid_name_specials",
	chat.NameTaken:        "name_taken",
	chat.Quota:            "storage_limit_reached",
	chat.BadTime:          "time_in_past",
	chat.TooManyScheduled: "restricted_too_many",
	chat.Gone:             "invalid_scheduled_message_id",
	chat.NoSuchUserGroup:  "no_such_subteam",
	chat.UserGroupFull:    "subteam_max_users_exceeded",
	chat.BadBlocks:        "invalid_blocks",
	replica.BadSearch:     "invalid_arguments",
	replica.NoSearch:      "search_unavailable",
}

func slackCodeFor(code chat.Code) string { return cmp.Or(slackErrorCodes[code], "restricted_action") }

// busyError returns a temporary error, for a call that may succeed if it is retried.
func busyError(why string) error {
	return errorOfReply(replica.Reply{Code: string(replica.Busy), Why: why})
}

// errorOfReply translates the cluster's reply into a Slack error, or nil on success. The detail contains Parley's own
// code.
func errorOfReply(r replica.Reply) error {
	switch replica.Code(r.Code) {
	case "":
		return nil
	case replica.Code(chat.NoSuchHook), replica.BadPassword:
		return slackError("invalid_auth", "no bot has this token. To create a new one, run parley bot token NAME")
	case replica.OlderServer:
		return slackError("access_denied", r.Code+": "+r.Why)
	case replica.Rate, replica.Guesses:
		return &apiError{http.StatusTooManyRequests, "ratelimited", cmp.Or(r.Why, describeReplyError(r)), r.AfterMs}
	case replica.Unavailable, replica.NotLeader, replica.Busy, replica.NoSpace, replica.Differ:
		return &apiError{http.StatusServiceUnavailable, "service_unavailable", describeReplyError(r), r.AfterMs}
	}
	return slackError(slackCodeFor(chat.Code(r.Code)), describeReplyError(r))
}
