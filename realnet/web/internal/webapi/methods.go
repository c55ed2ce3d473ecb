package webapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/core/chat"
)

// apiMethod is a method of the Web API.
type apiMethod struct {
	run           handler
	supportedArgs string // space-separated; any other argument causes a warning unless it is harmless
}

type handler func(*apiCall) (object, error)

const (
	contentArgs = " text markdown_text blocks attachments"
	parsingArgs = " link_names parse mrkdwn"
	triggerArgs = " view trigger_id interactivity_pointer"
	pagingArgs  = " limit cursor"
	rangeArgs   = " channel oldest latest inclusive" + pagingArgs

	anyArgument = "*"
)

var apiMethods = map[string]apiMethod{
	"api.test":              {(*apiCall).apiTest, anyArgument},
	"auth.test":             {(*apiCall).authTest, ""},
	"team.info":             {(*apiCall).teamInfo, "team domain"},
	"bots.info":             {(*apiCall).botInfo, "bot"},
	"apps.connections.open": {(*apiCall).openConnection, ""},

	"chat.postMessage":   {(*apiCall).postMessage, "channel thread_ts reply_broadcast" + contentArgs + parsingArgs},
	"chat.postEphemeral": {(*apiCall).postEphemeral, "channel user thread_ts" + contentArgs + parsingArgs},
	"chat.update":        {(*apiCall).updateMessage, "channel ts" + contentArgs + parsingArgs},
	"chat.delete":        {(*apiCall).deleteMessage, "channel ts"},
	"chat.getPermalink":  {(*apiCall).permalink, "channel message_ts"},

	"chat.scheduleMessage": {(*apiCall).scheduleMessage,
		"channel post_at thread_ts reply_broadcast" + contentArgs + parsingArgs},
	"chat.deleteScheduledMessage": {(*apiCall).deleteScheduledMessage,
		"channel scheduled_message_id"},
	"chat.scheduledMessages.list": {(*apiCall).listScheduledMessages, "channel oldest latest" + pagingArgs},

	"reactions.add":    {func(c *apiCall) (object, error) { return c.react(false) }, "channel timestamp name"},
	"reactions.remove": {func(c *apiCall) (object, error) { return c.react(true) }, "channel timestamp name"},
	"reactions.get":    {(*apiCall).reactionsOf, "channel timestamp full"},
	"pins.list":        {(*apiCall).listPins, "channel"},
	"pins.add": {func(c *apiCall) (object, error) { return c.pin(false) },
		"channel timestamp"},
	"pins.remove": {func(c *apiCall) (object, error) { return c.pin(true) },
		"channel timestamp"},

	"views.open":   {func(c *apiCall) (object, error) { return c.addView(chat.OpenForm) }, triggerArgs},
	"views.push":   {func(c *apiCall) (object, error) { return c.addView(chat.PushForm) }, triggerArgs},
	"views.update": {(*apiCall).updateView, "view view_id external_id hash"},

	"search.messages": {(*apiCall).searchMessages, "query count page cursor sort sort_dir"},

	"conversations.list":     {(*apiCall).listConversations, "types exclude_archived" + pagingArgs},
	"conversations.info":     {(*apiCall).conversationInfo, "channel"},
	"conversations.history":  {(*apiCall).listHistory, rangeArgs},
	"conversations.replies":  {(*apiCall).listReplies, "ts" + rangeArgs},
	"conversations.members":  {(*apiCall).listMembers, "channel" + pagingArgs},
	"conversations.open":     {(*apiCall).openConversation, "users channel"},
	"conversations.join":     {(*apiCall).joinRoom, "channel"},
	"conversations.create":   {(*apiCall).createRoom, "name is_private"},
	"conversations.setTopic": {(*apiCall).setTopic, "channel topic"},
	"conversations.invite":   {(*apiCall).inviteUsers, "channel users force"},
	"conversations.leave":    {(*apiCall).leaveRoom, "channel"},
	"conversations.archive":  {(*apiCall).archiveRoom, "channel"},

	"users.list":          {(*apiCall).listUsers, pagingArgs},
	"users.info":          {(*apiCall).userInfo, "user users"},
	"users.profile.get":   {(*apiCall).userProfile, "user"},
	"users.conversations": {(*apiCall).userConversations, "user types exclude_archived" + pagingArgs},
	"users.lookupByEmail": {(*apiCall).lookUpByEmail, "email"},

	"usergroups.list":         {(*apiCall).listUserGroups, "include_users"},
	"usergroups.users.list":   {(*apiCall).userGroupMembers, "usergroup"},
	"usergroups.users.update": {(*apiCall).setUserGroupMembers, "usergroup users"},
	"emoji.list":              {(*apiCall).listEmoji, ""},

	"files.info":                 {(*apiCall).fileInfo, "file"},
	"files.getUploadURLExternal": {(*apiCall).beginUpload, "filename length"},
	"files.completeUploadExternal": {(*apiCall).completeUpload,
		"files channel_id channels thread_ts reply_broadcast initial_comment markdown_text blocks attachments" +
			parsingArgs},
}

// MethodNames lists the methods of the Web API.
var MethodNames = slices.Sorted(maps.Keys(apiMethods))

// scopes lists the OAuth scopes that Slack would require for the main methods and events. Parley doesn't check scopes,
// but frameworks read them.
const scopes = "app_mentions:read,channels:history,channels:join,channels:manage,channels:read,chat:write," +
	"commands,files:read,files:write,groups:history,groups:read,groups:write,im:history,im:read,im:write," +
	"mpim:history,mpim:read,mpim:write,pins:write,reactions:read,reactions:write,search:read,team:read," +
	"users.profile:read,users:read"

// keyword trims and lower-cases an argument, for comparison with words such as "true".
func keyword(value string) string {
	return strings.ToLower(chat.TruncateText(strings.TrimSpace(value), 16))
}

// isHarmless reports whether an unsupported argument can be ignored without a warning, because the caller wouldn't miss
// its effect. TestEveryArgumentOfSlack gives the reason for each.
func isHarmless(name, value string) bool {
	if name == "metadata" {
		return !hasMetadata(value)
	}
	value = keyword(value)
	switch name {
	case "token", "client_msg_id": // accepted by every method
		return true
	case "team_id", "as_user", "unfurl_links", "unfurl_media", "current_draft_last_updated_ts", "snippet_type",
		"include_all_metadata", "include_labels", "include_num_members", "return_im", "prevent_creation",
		"include_count", "include_disabled", "include_locale", "unfurl_app_links",
		"limit", "cursor", "count", "page":
		return true
	case "link_names":
		return value != "false" && value != "0"
	case "parse":
		return value != "full"
	}
	// An odd name is probably the rest of a text that contained an unencoded &.
	isRestOfText := strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_") != ""
	return !isRestOfText && !isSet(value)
}

// isSet reports whether an argument differs from the zero values that libraries send by default.
func isSet(value string) bool {
	return !slices.Contains([]string{"", "false", "0", "null", "[]", "{}"}, keyword(value))
}

// hasMetadata reports whether the metadata argument contains anything. slack-go always sends an object, with empty fields.
func hasMetadata(value string) bool {
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(value), &fields) != nil {
		return isSet(value)
	}
	for _, field := range fields {
		if isSet(strings.Trim(string(field), `"`)) {
			return true
		}
	}
	return false
}

// whyIgnored explains the unsupported arguments whose effect a caller may miss.
var whyIgnored = map[string]string{
	"metadata":            "it is not stored. Keep the data in a button's value or under the message's ts",
	"file_ids":            "a message's files cannot be changed. Post a new message",
	"reply_broadcast":     "only a new public reply can be broadcast",
	"additional_channels": "user groups have no rooms. Call conversations.invite",
	"is_shared":           "user groups cannot be shared",
	"exclude_muted":       "the list always includes muted conversations",
	"include_categories":  "only custom emoji can be listed",
}

// warnOfIgnoredArguments doesn't reject the call, because people would lose a message that they are waiting for.
func (c *apiCall) warnOfIgnoredArguments(supportedArgs string) {
	takes := strings.Fields(supportedArgs)
	for _, name := range slices.Sorted(maps.Keys(c.args)) {
		wantsPlainText := name == "parse" && keyword(c.args[name]) == "full" // Parley still interprets markup
		works := supportedArgs == anyArgument || (slices.Contains(takes, name) && !wantsPlainText)
		if !works && !isHarmless(name, c.args[name]) {
			detail := fmt.Sprintf("Parley ignores the argument %.40q here: %s", name, whyIgnored[name])
			c.warn("argument_ignored", strings.TrimSuffix(detail, ": "))
		}
	}
}

// warning tells the caller that a call succeeded but didn't do everything that was requested.
type warning struct{ code, detail string }

func (c *apiCall) warn(word, detail string) {
	if w := (warning{word, chat.TruncateText(detail, maxNameBytes)}); !slices.Contains(c.warnings, w) {
		c.warnings = append(c.warnings, w)
	}
}

func (c *apiCall) warningCodes() (words []string) {
	for _, w := range c.warnings {
		words = append(words, w.code)
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// addWarnings adds the call's warnings to the three response fields in which Slack reports them.
func (c *apiCall) addWarnings(answer object) {
	if len(c.warnings) == 0 {
		return
	}
	var details []string
	for _, w := range c.warnings {
		details = append(details, "[WARN] "+w.detail)
	}
	words := c.warningCodes()
	metadata := object{"warnings": words, "messages": details}
	others, _ := answer["response_metadata"].(object)
	maps.Copy(metadata, others)
	answer["warning"] = strings.Join(words, ",")
	answer["response_metadata"] = metadata
}
