package webapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"parley/realnet/slack"
)

// apiArguments holds a call's arguments as strings, as in a form. Lists and objects are stored as JSON.
type apiArguments map[string]string

const (
	maxArguments = 100
	maxNesting   = 64
)

// readArguments parses the query string and a body that contains a JSON object or a form. As with webhooks, the format
// is detected from the body.
func readArguments(query, contentType string, body []byte) (apiArguments, error) {
	args := apiArguments{}
	if query != "" {
		args.addForm(formValues("", []byte(query)))
		delete(args, "token") // never accept a token in the URL, since URLs end up in logs
	}
	if text := bytes.TrimSpace(toUTF8(contentType, body)); bytes.HasPrefix(text, []byte("{")) {
		if err := args.addJSON(text); err != nil {
			return nil, err
		}
	} else if form := formValues(contentType, withoutByteOrderMark(body)); len(text) == 0 ||
		(len(form) > 0 && bytes.Contains(text, []byte("="))) {
		args.addForm(form)
	} else if strings.Contains(contentType, "json") {
		return nil, slackError("json_not_object", "")
	} else {
		return nil, slackError("invalid_form_data", "the body is neither a JSON object nor a form")
	}
	if len(args) > maxArguments {
		return nil, slackError("invalid_arguments", fmt.Sprintf("a call can have at most %d arguments", maxArguments))
	}
	return args, nil
}

func (args apiArguments) addForm(form url.Values) {
	for name := range form {
		args[name] = form.Get(name)
	}
}

func (args apiArguments) addJSON(text []byte) error {
	if nestsTooDeeply(text) {
		return slackError("invalid_json", fmt.Sprintf("it is nested more than %d deep", maxNesting))
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil && json.Unmarshal(escapeControls(text), &fields) != nil {
		return slackError("invalid_json", err.Error())
	}
	for name, raw := range fields {
		if string(raw) == "null" {
			continue
		}
		var value slack.String
		_ = value.UnmarshalJSON(raw) // accepts any valid JSON
		if raw[0] == '[' || raw[0] == '{' {
			value = slack.String(raw)
		}
		args[name] = string(value)
	}
	return nil
}

func nestsTooDeeply(text []byte) bool {
	depth := 0
	inString := false
	for i := 0; i < len(text) && depth <= maxNesting; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > maxNesting
}

// botToken returns the bot's token from the Authorization header, or else from the body. It strips Slack's xoxb- and
// xapp- prefixes, which some programs require.
func botToken(r *http.Request, inBody string) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		token = ""
	}
	token = strings.Trim(cmp.Or(token, inBody), "\ufeff \t\r\n")
	return strings.TrimPrefix(strings.TrimPrefix(token, "xoxb-"), "xapp-")
}

func (args apiArguments) flag(name string) bool {
	on, _ := strconv.ParseBool(args[name])
	return on
}

// hasList reports whether the named argument is a JSON list, even an empty one.
func (args apiArguments) hasList(name string) bool {
	return strings.HasPrefix(strings.TrimSpace(args[name]), "[")
}

// content returns the message content: its text, blocks and attachments.
func (args apiArguments) content() (slack.Content, error) {
	for _, name := range []string{"blocks", "attachments"} {
		list := []byte(strings.TrimSpace(args[name]))
		if len(list) == 0 {
			continue
		}
		mayBeListOrNull := list[0] == '[' || list[0] == 'n'
		if !mayBeListOrNull || nestsTooDeeply(list) || !json.Valid(list) {
			return slack.Content{},
				slackError("invalid_"+name, fmt.Sprintf("expected a JSON list that is nested at most %d levels deep", maxNesting))
		}
	}
	content := slack.Content{Body: slack.String(args["text"]), Blocks: []byte(args["blocks"]),
		Attachments: []byte(args["attachments"])}
	if markdown := args["markdown_text"]; markdown != "" {
		// Strings can't fail to marshal.
		content.Blocks, _ = json.Marshal([]object{{"type": "markdown", "text": markdown}})
	}
	return content, nil
}

// apiPage is the page of a paginated list that a call requests.
type apiPage struct {
	list string // identifies the list; a cursor is valid only for the list that issued it
	// after is the position that was decoded from the pagination cursor. It is empty for the first page.
	after string
	limit int
}

func (args apiArguments) page(list string, usualLimit int) (apiPage, error) {
	limit, err := strconv.ParseUint(cmp.Or(args["limit"], "0"), 10, 31)
	if err != nil {
		return apiPage{}, slackError("invalid_limit", "")
	}
	cursor, err := base64.RawURLEncoding.DecodeString(args["cursor"])
	after, ok := strings.CutPrefix(string(cursor), list+":")
	isValid := err == nil && ok && after != "" && len(after) <= maxNameBytes
	if args["cursor"] != "" && !isValid {
		return apiPage{}, errBadCursor
	}
	return apiPage{list, after, min(cmp.Or(int(limit), usualLimit), 1000)}, nil
}

// response builds a paginated response with items under name. next is the position after which the next page starts, or
// "" on the last page.
func (p apiPage) response(name string, items any, next string) object {
	if next != "" {
		next = base64.RawURLEncoding.EncodeToString([]byte(p.list + ":" + next))
	}
	return object{name: items, "has_more": next != "", "response_metadata": object{"next_cursor": next}}
}
