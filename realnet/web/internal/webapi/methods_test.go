package webapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/slack"
)

// slackArguments has all arguments in Slack's reference for each method, but for the token. Those with a ! get a
// warning, and those with a ? are ignored for a reason in whyHarmless. The others work, which package web tests.
var slackArguments = map[string]string{
	"apps.connections.open": "",
	"api.test":              "error",
	"auth.test":             "",
	"bots.info":             "bot ?team_id",
	"team.info":             "team domain",

	"chat.postMessage": `channel text markdown_text blocks attachments thread_ts reply_broadcast !icon_emoji !icon_url
		!username !metadata={"event_type":"a"} !metadata={"entities":[1]} mrkdwn=false link_names=0 !parse=full parse=none ?as_user
		?current_draft_last_updated_ts ?unfurl_app_links ?unfurl_links ?unfurl_media`,
	"chat.postEphemeral": `channel user text markdown_text blocks attachments thread_ts !icon_emoji !icon_url !username
		!metadata link_names=0 !parse=full parse=none ?as_user`,
	"chat.update": `channel ts text markdown_text blocks attachments !unfurled_attachments !metadata={"event_type":"a"}
		!reply_broadcast !file_ids link_names=0 !parse=full parse=client ?as_user`,
	"chat.delete":       "channel ts ?as_user",
	"chat.getPermalink": "channel message_ts",
	"reactions.add":     "channel name timestamp",
	"reactions.remove":  "channel name timestamp !file !file_comment",
	"reactions.get":     "channel timestamp full !file !file_comment",
	"pins.list":         "channel",
	"pins.add":          "channel timestamp",
	"pins.remove":       "channel timestamp",

	"chat.scheduleMessage": `channel post_at text markdown_text blocks attachments thread_ts reply_broadcast
		!metadata={"event_type":"a"} link_names=0 !parse=full parse=none ?as_user ?unfurl_links ?unfurl_media`,
	"chat.scheduledMessages.list": "channel cursor latest limit oldest ?team_id",
	"chat.deleteScheduledMessage": "channel scheduled_message_id ?as_user",

	"usergroups.list":         "include_users ?include_count ?include_disabled ?team_id",
	"usergroups.users.list":   "usergroup ?include_disabled ?team_id",
	"usergroups.users.update": "usergroup users ?include_count !additional_channels !is_shared ?team_id",
	"emoji.list":              "!include_categories",

	"conversations.archive":  "channel",
	"conversations.create":   "name is_private ?team_id",
	"conversations.history":  "channel cursor inclusive latest limit oldest ?include_all_metadata",
	"conversations.info":     "channel ?include_locale ?include_num_members",
	"conversations.invite":   "channel users force",
	"conversations.join":     "channel",
	"conversations.leave":    "channel",
	"conversations.list":     "cursor exclude_archived limit types ?team_id",
	"conversations.members":  "channel cursor limit",
	"conversations.open":     "channel users ?return_im ?prevent_creation",
	"conversations.replies":  "channel ts cursor inclusive latest limit oldest ?include_all_metadata",
	"conversations.setTopic": "channel topic",

	"users.conversations": "user cursor exclude_archived limit types !exclude_muted ?team_id",
	"users.info":          "user users ?include_locale",
	"users.list":          "cursor limit ?include_locale ?team_id",
	"users.lookupByEmail": "email",
	"users.profile.get":   "user ?include_labels",

	"views.open":   "view trigger_id interactivity_pointer",
	"views.push":   "view trigger_id interactivity_pointer",
	"views.update": "view view_id external_id hash",

	"search.messages": "query count page cursor sort sort_dir !highlight ?team_id",

	"files.info":                   "file ?cursor ?limit ?count ?page",
	"files.getUploadURLExternal":   "filename length !alt_txt ?snippet_type",
	"files.completeUploadExternal": "files channel_id channels thread_ts initial_comment blocks !username !icon_url !icon_emoji",
}

var whyHarmless = map[string]string{
	"team_id":              "a cluster has one team",
	"as_user":              "a bot always writes as itself",
	"include_locale":       "accounts have no locale, and slack-go always asks for it",
	"unfurl_app_links":     "nobody gets previews, and the link stays",
	"unfurl_links":         "nobody gets previews, and the link stays",
	"unfurl_media":         "nobody gets previews, and the link stays",
	"snippet_type":         "it only colours a preview, and the file is whole",
	"include_all_metadata": "no message has any, and who posts some is warned",
	"include_labels":       "profiles have no custom fields",
	"include_num_members":  "the answer for a room or group always has the number",
	"include_count":        "the answer for a user group always has the number",
	"include_disabled":     "no user group is disabled",
	"return_im":            "the answer always has the whole conversation",
	"prevent_creation":     "the method never creates one, and already_open says whether it exists",
	"cursor":               "a file has no comments to page through",
	"limit":                "a file has no comments to page through",
	"count":                "a file has no comments to page through",
	"page":                 "a file has no comments to page through",

	"current_draft_last_updated_ts": "bots have no drafts",
}

// Each argument of each method works, or gets a warning, or is ignored for a reason.
func TestEveryArgumentOfSlack(t *testing.T) {
	for name, method := range apiMethods {
		arguments, listed := slackArguments[name]
		if !listed {
			t.Errorf("list the arguments of %s", name)
		}
		if method.supportedArgs == anyArgument {
			continue
		}
		for marked := range strings.FieldsSeq(arguments + " !of_next_year") {
			argument, value, _ := strings.Cut(strings.TrimLeft(marked, "!?"), "=")
			c := &apiCall{method: name, args: apiArguments{argument: cmp.Or(value, "true")}}
			answer := object{}
			c.warnOfIgnoredArguments(method.supportedArgs)
			c.addWarnings(answer)
			warned := answer["warning"] != nil
			ignored := !warned && !slices.Contains(strings.Fields(method.supportedArgs), argument)
			if warned != (marked[0] == '!') || ignored != (marked[0] == '?') ||
				(ignored && whyHarmless[argument] == "") {
				t.Errorf("%s, %s: warned %t, ignored %t because %q",
					name, marked, warned, ignored, whyHarmless[argument])
			}
		}
	}
}

// The header with the scopes is written in small letters.
func TestScopesHeader(t *testing.T) {
	header := http.Header{}
	encodeResponse(header, object{}, nil)
	var written strings.Builder
	if err := header.Write(&written); err != nil || !strings.HasPrefix(written.String(), "x-oauth-scopes: ") {
		t.Errorf("the header is %q, %v", &written, err)
	}
}

// No field of a form is lost, a text and its attachments can be parted again, and a title is read back.
func FuzzAPIContent(f *testing.F) {
	f.Add("93% of\r\n\n`<https://a.example|b>`", `[{"text": "x\ny", "actions": [{"type": "button"}]}]`)
	f.Add(" \n", `[{"slack_file": {"id": "F1"}, "text": "/files/1-`+strings.Repeat("a", 64)+`"}]`)
	f.Fuzz(func(t *testing.T, text, attachments string) {
		if !formValues("", []byte("text="+strings.ReplaceAll(text, "&", ""))).Has("text") {
			t.Error("the field is lost")
		}
		for _, reference := range (apiArguments{"text": text, "attachments": attachments}).fileReferences() {
			if reference == "" || len(reference) > 100 {
				t.Errorf("a file is called %q", reference)
			}
		}
		own := slack.Content{Body: slack.String(text)}.Post(slack.Names{})
		whole := slack.Content{Body: slack.String(text), Attachments: []byte(attachments)}.Post(slack.Names{})
		if parts := splitText(whole.Text, whole.AttachmentsLine); parts.own != own.Text || parts.text() != whole.Text {
			t.Errorf("%q is parted into %q", whole.Text, parts)
		}
		file := chat.File{Name: chat.SanitizeFileName(attachments)}
		m := chat.Message{Program: true, Body: titleLines([]namedFile{{Title: text}}, []chat.File{file})}
		if title := titleIn(&m, file); m.Body != "" && title != chat.SanitizeLine(text, maxNameBytes) {
			t.Errorf("the title is read as %q", title)
		}
	})
}
