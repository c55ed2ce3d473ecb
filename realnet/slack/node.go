package slack

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// maxDepth is how deep blocks may lie in each other. Slack's deepest, a list in a table's cell, needs five levels.
const maxDepth = 16

// node is a JSON object. A field that is missing or has an unexpected type reads as empty.
type node map[string]any

// decodeList reads attachments or blocks. Some senders give them as a string that holds the JSON, as
// Slack's forms want.
func decodeList(raw json.RawMessage) []node {
	if len(raw) == 0 {
		return nil
	}
	value := decode(raw)
	if text, ok := value.(string); ok {
		value = decode([]byte(text))
	}
	if scalar(value) != "" { // such as the false by which PHP means none
		return nil
	}
	return nodes(value)
}

func decode(data []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber() // so that 12345678 is not shown as 1.2345678e+07
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}

// maxListed bounds a list, because each of its values may become a map. Slack allows a hundred blocks, and shows far
// fewer pieces of text.
const maxListed = 10_000

// nodes reads a list. A single value stands for a list of one.
func nodes(value any) (list []node) {
	values, ok := value.([]any)
	if !ok && value != nil {
		values = []any{value}
	}
	for _, v := range values[:min(len(values), maxListed)] {
		list = append(list, nodeOf(v))
	}
	return list
}

// nodeOf reads an object. A string or a number stands for an object with that text.
func nodeOf(value any) node {
	if object, ok := value.(map[string]any); ok {
		return object
	}
	if text := scalar(value); text != "" {
		return node{"type": "mrkdwn", "text": text}
	}
	return nil
}

func scalar(value any) string {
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

// text reads a string, or the text of an object that stands in its place.
func (n node) text(key string) string {
	if object, ok := n[key].(map[string]any); ok {
		return scalar(object["text"])
	}
	return scalar(n[key])
}

func (n node) flag(key string) bool { return n.text(key) == "true" || n.text(key) == "1" }

// number reads a whole number, and brings it between 0 and most.
func (n node) number(key string, most int) int {
	i, _ := strconv.Atoi(strings.TrimSpace(n.text(key)))
	return min(max(i, 0), most)
}
