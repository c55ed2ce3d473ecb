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
	word    string // Slack's error code
	detail  string
	afterMs int64
}

func (e *apiError) Error() string { return e.word }

func refusedAs(word, detail string) error {
	return &apiError{status: http.StatusOK, word: word, detail: detail}
}

func isFinal(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.status == http.StatusOK
}

func hasWord(err error, word string) bool { return err != nil && err.Error() == word }

// remapError replaces the error code usual with word, for methods in which Slack uses a different code.
func reword(err error, usual, word string) error {
	if e, ok := errors.AsType[*apiError](err); ok && e.word == usual {
		return refusedAs(word, e.detail)
	}
	return err
}

var (
	errNoChannel = refusedAs("channel_not_found", "")
	errNoMessage = refusedAs("message_not_found", "")
	errNoUser    = refusedAs("user_not_found", "")
	errArchived  = refusedAs("is_archived", "")
	errNotMember = refusedAs("not_in_channel", "")
	errBadCursor = refusedAs("invalid_cursor", "")
)

var slackWords = map[chat.Code]string{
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
}

func wordFor(code chat.Code) string { return cmp.Or(slackWords[code], "restricted_action") }

// busyError returns a temporary error, for a call that may succeed if it is retried.
func busy(why string) error { return errorOfReply(replica.Reply{Code: string(replica.Busy), Why: why}) }

// errorOfReply translates the cluster's reply into a Slack error, or nil on success. The detail contains Parley's own
// code.
func errorOfReply(r replica.Reply) error {
	switch replica.Code(r.Code) {
	case "":
		return nil
	case replica.Code(chat.NoSuchHook), replica.BadPassword:
		return refusedAs("invalid_auth", "no bot has this token; parley bot token NAME makes a new one")
	case replica.OlderServer:
		return refusedAs("access_denied",
			r.Code+": the Web API needs feature level 8; an operator runs parleyd upgrade")
	case replica.Rate, replica.Guesses:
		return &apiError{http.StatusTooManyRequests, "ratelimited", cmp.Or(r.Why, describePassing(r)), r.AfterMs}
	case replica.Unavailable, replica.NotLeader, replica.Busy, replica.NoSpace, replica.Differ:
		return &apiError{http.StatusServiceUnavailable, "service_unavailable", describePassing(r), r.AfterMs}
	}
	return refusedAs(wordFor(chat.Code(r.Code)), describePassing(r))
}
