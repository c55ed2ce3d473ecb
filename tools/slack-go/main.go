// Command slack-go tests the Web API with the slack-go library. It calls each method once in #ops and then replies to
// mentions with "pong". With the argument "approval" or "incident", it runs that bot instead. It is a separate module so
// that the library doesn't become a dependency of Parley.
package main

import (
	"errors"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/slack-go/slack"
	"github.com/slack-go/slack/slackevents"
	"github.com/slack-go/slack/socketmode"
)

func main() {
	log.SetFlags(log.Lshortfile)
	url := os.Getenv("PAGE") + "/api/"
	token := os.Getenv("TOKEN")
	want(strings.HasPrefix(url, "http://127.0.0.1:"), errors.New("PAGE must be on loopback"))
	api := slack.New(token, slack.OptionAPIURL(url), slack.OptionAppLevelToken(token))
	if len(os.Args) > 1 && os.Args[1] == "approval" {
		runApprovalBot(api)
	} else if len(os.Args) > 1 && os.Args[1] == "incident" {
		runIncidentBot(api)
	}
	ops := tryDirectory(api)
	tryMessages(api, ops)
	tryScheduling(api, ops)
	tryUserGroups(api)
	socket := socketmode.New(api)
	go func() { log.Fatal(socket.Run()) }()
	for e := range socket.Events {
		want(e.Type != socketmode.EventTypeErrorBadMessage, e.Data)
		outer, ok := e.Data.(slackevents.EventsAPIEvent)
		if m, mention := outer.InnerEvent.Data.(*slackevents.AppMentionEvent); mention {
			_, _, err := api.PostMessage(m.Channel, slack.MsgOptionText("pong "+m.Text, false),
				slack.MsgOptionTS(m.TimeStamp))
			ok = err == nil // otherwise the event is delivered again
		}
		if ok {
			_ = socket.Ack(*e.Request) // an unacknowledged event is delivered again
		}
	}
}

func want(holds bool, seen ...any) {
	if !holds {
		log.Panic(seen...)
	}
}

// tryDirectory calls the methods for users and conversations, and returns the ID of #ops.
func tryDirectory(api *slack.Client) string {
	me, err := api.AuthTest()
	want(err == nil, err)
	user, err := api.GetUserInfo(me.UserID)
	want(err == nil && user.IsBot && user.Name == me.User, user, err)
	users, err := api.GetUsers(slack.GetUsersOptionLimit(1))
	want(err == nil && len(users) == 2, users, err)
	both, err := api.GetUsersInfo(users[0].ID, users[1].ID)
	want(err == nil && len(*both) == 2, both, err)
	direct, _, _, err := api.OpenConversation(&slack.OpenConversationParameters{Users: []string{users[0].ID}})
	want(err == nil && direct.IsIM, direct, err)
	rooms, _, err := api.GetConversations(&slack.GetConversationsParameters{})
	want(err == nil && len(rooms) == 2, rooms, err)
	_, _, _, err = api.JoinConversation(rooms[1].ID)
	want(err == nil, err)
	ops, err := api.GetConversationInfo(&slack.GetConversationInfoInput{ChannelID: rooms[1].ID})
	want(err == nil && ops.Name == "ops" && ops.IsMember, ops, err)
	members, _, err := api.GetUsersInConversation(&slack.GetUsersInConversationParameters{ChannelID: ops.ID})
	want(err == nil && len(members) == 2, members, err)
	return ops.ID
}

func tryMessages(api *slack.Client, ops string) {
	_, ts, err := api.PostMessage(ops, slack.MsgOptionAttachments(slack.Attachment{Text: "first"}))
	want(err == nil, err)
	_, _, text, err := api.UpdateMessage(ops, ts, slack.MsgOptionText("second", false))
	want(err == nil && text == "second\nfirst", text, err) // the attachment stays
	err = api.AddReaction("tada", slack.NewRefToMessage(ops, ts))
	want(err == nil, err)
	_, err = api.UploadFile(slack.UploadFileParameters{Channel: ops, ThreadTimestamp: ts, Filename: "a.txt",
		FileSize: 5, Reader: strings.NewReader("bytes")})
	want(err == nil, err)
	history, err := api.GetConversationHistory(&slack.GetConversationHistoryParameters{ChannelID: ops})
	want(err == nil && history.Messages[0].Reactions[0].Name == "tada", history, err)
	thread, _, _, err := api.GetConversationReplies(&slack.GetConversationRepliesParameters{ChannelID: ops,
		Timestamp: ts})
	want(err == nil && len(thread) == 2, thread, err)
	var file strings.Builder
	err = api.GetFile(thread[1].Files[0].URLPrivate, &file)
	want(err == nil && file.String() == "bytes", &file, err)
	found, err := api.SearchMessages("second in:#ops", slack.NewSearchParameters())
	want(err == nil && found.Total == len(found.Matches), found, err)
	link, err := api.GetPermalink(&slack.PermalinkParameters{Channel: ops, Ts: ts})
	want(err == nil && link != "", err)
	err = api.RemoveReaction("tada", slack.NewRefToMessage(ops, ts))
	want(err == nil, err)
	_, _, err = api.DeleteMessage(ops, ts)
	want(err == nil, err)
	_, _, err = api.PostMessage("nowhere", slack.MsgOptionText("hi", false))
	want(err != nil && err.Error() == "channel_not_found", err)
}

func tryScheduling(api *slack.Client, ops string) {
	postAt := int(time.Now().Add(time.Hour).Unix())
	_, id, err := api.ScheduleMessage(ops, strconv.Itoa(postAt), slack.MsgOptionText("later", false))
	want(err == nil && id != "", id, err)
	list, _, err := api.GetScheduledMessages(&slack.GetScheduledMessagesParameters{Channel: ops})
	want(err == nil && len(list) == 1 && list[0].ID == id && list[0].PostAt == postAt, list, err)
	_, err = api.DeleteScheduledMessage(&slack.DeleteScheduledMessageParameters{Channel: ops, ScheduledMessageID: id})
	want(err == nil, err)
}

// tryUserGroups calls the methods for user groups and emoji. It needs exactly one user group, which the bot may change.
func tryUserGroups(api *slack.Client) {
	me, err := api.AuthTest()
	want(err == nil, err)
	groups, err := api.GetUserGroups(slack.GetUserGroupsOptionIncludeUsers(true))
	want(err == nil && len(groups) == 1, groups, err)
	group, err := api.UpdateUserGroupMembers(groups[0].ID, me.UserID)
	want(err == nil && group.UserCount == 1, group, err)
	members, err := api.GetUserGroupMembers(group.ID)
	want(err == nil && len(members) == 1 && members[0] == me.UserID, members, err)
	emoji, err := api.GetEmoji()
	want(err == nil && emoji != nil, emoji, err)
}
