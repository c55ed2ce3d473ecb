package slack

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// maxDepth limits the nesting of blocks. Slack's deepest structure, a list in a table cell, needs five levels.
const maxDepth = 16

// node is a JSON object. A field that is missing or has an unexpected type reads as empty.
type node map[string]any

// decodeList decodes a list of attachments or blocks. Some senders pass it as a JSON-encoded string, as Slack's
// form-encoded requests require.
func decodeList(raw json.RawMessage) []node {
	if len(raw) == 0 {
		return nil
	}
	value := decode(raw)
	if text, ok := value.(string); ok {
		value = decode([]byte(text))
	}
	if scalarText(value) != "" { // such as false, which PHP senders use for "none"
		return nil
	}
	return nodes(value)
}

// IsMalformed reports whether a list of blocks or attachments is invalid JSON, or is a string that contains invalid JSON.
func IsMalformed(list json.RawMessage) bool {
	var text string
	if json.Unmarshal(list, &text) == nil {
		list = []byte(text)
	}
	return len(bytes.TrimSpace(list)) > 0 && !json.Valid(list)
}

func decode(data []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber() // so that 12345678 is not shown as 1.2345678e+07
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}

// maxListLength limits the length of a list, because each value may allocate a map. Slack allows 100 blocks, and
// displays far fewer text elements than this limit.
const maxListLength = 10_000

// nodes converts a JSON array to nodes. A single value is treated as an array with one element.
func nodes(value any) (list []node) {
	values, ok := value.([]any)
	if !ok && value != nil {
		values = []any{value}
	}
	for _, v := range values[:min(len(values), maxListLength)] {
		list = append(list, nodeOf(v))
	}
	return list
}

// nodeOf converts a JSON object to a node. A scalar becomes a mrkdwn text object.
func nodeOf(value any) node {
	if object, ok := value.(map[string]any); ok {
		return object
	}
	if text := scalarText(value); text != "" {
		return node{"type": "mrkdwn", "text": text}
	}
	return nil
}

func scalarText(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case bool:
		return strconv.FormatBool(v)
	}
	return ""
}

func (n node) child(key string) node  { return nodeOf(n[key]) }
func (n node) list(key string) []node { return nodes(n[key]) }

// text returns a field as a string. If the field is an object, it returns that object's "text" field.
func (n node) text(key string) string {
	if object, ok := n[key].(map[string]any); ok {
		return scalarText(object["text"])
	}
	return scalarText(n[key])
}

func (n node) flag(key string) bool { return n.text(key) == "true" || n.text(key) == "1" }

// number returns a field as an integer, clamped to the range from 0 to most.
func (n node) number(key string, most int) int {
	i, _ := strconv.Atoi(strings.TrimSpace(n.text(key)))
	return min(max(i, 0), most)
}
