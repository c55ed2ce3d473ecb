package mattermost

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/text"
	"github.com/yuin/goldmark/v2/util"

	"parley/internal/slack/archive"
	"parley/internal/text/markup"
	"parley/realnet/slack"
)

// This file converts Mattermost's Markdown to Parley's text. Tables and ~~struck~~ text are the same in both, so they
// pass through the parser as ordinary paragraphs. Neither product renders HTML.

// maxMarkdownBytes is Mattermost's limit for a post. Longer text is copied, because parsing can take quadratic time.
const maxMarkdownBytes = 64 << 10

// textConverter returns the value for archive.Converted.Text. In a DM, ~channel refers to a channel of mainTeam.
func textConverter(mainTeam name) func(*archive.Message, string, slack.Names) string {
	return func(m *archive.Message, conversation string, names slack.Names) string {
		teamName, _, isChannel := strings.Cut(conversation, "/")
		if !isChannel {
			teamName = string(mainTeam)
		}
		convert := func(markdown string) string { return convertMarkdown(markdown, teamName, names) }
		body := convert(string(m.Body))
		if len(m.Attachments) > 0 {
			body = strings.TrimSpace(body + "\n" + convertCards(m.Attachments, convert))
		}
		if m.User != "" && m.Username != "" && body != "" { // see appendAuthor
			body = "**" + strings.Join(strings.Fields(string(m.Username)), " ") + ":**\n" + body
		}
		return slack.Redact(strings.ReplaceAll(body, "\x00", ""))
	}
}

// convertCards converts the Slack-style attachments of a bot's post.
func convertCards(raw []byte, convert func(string) string) string {
	var cards []any
	_ = json.Unmarshal(raw, &cards, lenientJSON) // it is a valid array
	convertField := func(value any, key string) {
		fields, _ := value.(object)
		if markdown, ok := fields[key].(string); ok {
			fields[key] = slack.Escape(convert(markdown))
		}
	}
	for _, card := range cards {
		convertField(card, "pretext")
		convertField(card, "text")
		parts, _ := card.(object)
		fields, _ := parts["fields"].([]any)
		for _, field := range fields {
			convertField(field, "value")
		}
	}
	raw, _ = json.Marshal(cards, lenientJSON) // it was just decoded
	return slack.Content{Attachments: raw}.Text(slack.Names{}, true)
}

var markdownParser = sync.OnceValue(func() parser.Parser {
	return parser.New(parser.WithDefaultParsers(false),
		parser.WithBlockParsers(
			util.Prioritized(parser.NewSetextHeadingParser(), 1), util.Prioritized(parser.NewThematicBreakParser(), 2),
			util.Prioritized(parser.NewListParser(), 3), util.Prioritized(parser.NewListItemParser(), 4),
			util.Prioritized(parser.NewCodeBlockParser(), 5), util.Prioritized(parser.NewATXHeadingParser(), 6),
			util.Prioritized(parser.NewFencedCodeBlockParser(), 7), util.Prioritized(parser.NewBlockquoteParser(), 8),
			util.Prioritized(parser.NewParagraphParser(), 9)),
		parser.WithInlineParsers(
			util.Prioritized[parser.InlineParser](dialect{}, 1), util.Prioritized(parser.NewCodeSpanParser(), 2),
			util.Prioritized(parser.NewLinkParser(), 3), util.Prioritized(parser.NewAutoLinkParser(), 4),
			util.Prioritized(parser.NewEmphasisParser(), 5)),
		parser.WithParagraphTransformers(util.Prioritized(parser.LinkReferenceParagraphTransformer, 1)))
})

// dialect parses what Mattermost adds to CommonMark: bare URLs, in which nothing is markup, and images with a size. It
// returns them as owned text, which the renderer copies.
type dialect struct{}

var (
	restOfURL  = regexp.MustCompile("^://[^\\s<>`\\]]*[^\\s<>`\\]*_~.,:;!?)]")
	sizedImage = regexp.MustCompile(`^!\[([^\[\]]*)\]\(([^\s\[\]]+) =\d*x?\d*\)`)
)

func (dialect) Trigger() []byte { return []byte(":!") }

func (dialect) Parse(_ ast.Node, block text.Reader, _ parser.Context) ast.Node {
	line, _ := block.PeekLine()
	source := restOfURL.Find(line)
	result := string(source)
	if image := sizedImage.FindSubmatch(line); image != nil {
		source = image[0]
		result = formatLink(string(image[1]), string(image[2]))
	}
	if source == nil {
		return nil
	}
	block.Advance(len(source))
	return ast.NewText(text.NewSingleLineValueFromString(result, block.Decoder()))
}

// renderer writes the syntax tree of one message as Parley's text.
type renderer struct {
	source []byte
	team   string
	names  slack.Names
	out    strings.Builder
	linked map[string]bool // the destinations of the links so far
	marker string          // the prefix of the next line, if that line starts a list item
}

func convertMarkdown(markdown, teamName string, names slack.Names) string {
	markdown = strings.ReplaceAll(markdown, "\r\n", "\n")
	trimmed := strings.TrimSpace(markdown)
	isPlain := !strings.ContainsAny(markdown, "*_~@`[<&\\+\n\t") && !strings.HasPrefix(markdown, "    ")
	if isPlain || len(markdown) > maxMarkdownBytes {
		return trimmed
	}
	r := renderer{source: []byte(markdown), team: teamName, names: names, linked: map[string]bool{}}
	r.writeBlocks(markdownParser().Parse(r.source), "")
	return cmp.Or(strings.TrimSpace(r.out.String()), trimmed)
}

// writeBlocks writes the children of parent, with indent at the start of each line.
func (r *renderer) writeBlocks(parent ast.Node, indent string) {
	indent = indent[:min(len(indent), 40)]
	number := 0
	for n := range parent.Children() {
		if block, ok := n.(ast.BlockNode); ok && block.HasBlankPreviousLines() && n != parent.FirstChild() {
			r.writeLines(indent, "")
		}
		switch n := n.(type) {
		case *ast.Heading:
			r.writeLines(indent, strings.Repeat("#", n.Level)+" "+r.inline(n, true))
		case *ast.ThematicBreak:
			r.writeLines(indent, "---")
		case *ast.CodeBlock:
			r.endItem()
			code := strings.TrimSuffix(strings.TrimSuffix(n.Value.Str(r.source), "\n"), fence) // as in ```a\nb```
			r.out.WriteString(fenced(n.Info.Str(r.source)+"\n"+code+"\n") + "\n")              // an indent would be displayed
		case *ast.Blockquote:
			r.writeBlocks(n, indent+"> ")
		case *ast.List:
			r.writeBlocks(n, indent)
		case *ast.ListItem:
			marker := "- "
			if list := parent.(*ast.List); list.IsOrdered() {
				marker = fmt.Sprint(list.Start+number, ". ")
			}
			number++
			r.endItem()
			r.marker = indent + marker
			r.writeBlocks(n, indent+strings.Repeat(" ", len(marker)))
			r.endItem()
		case *ast.LinkReferenceDefinition:
			if target := n.Destination.Value(r.source); !r.linked[target] { // it may be text, as in "[ERROR]: timeout"
				r.writeLines(indent, "["+n.Label.Value(r.source)+"]: "+target+" "+n.Title.Value(r.source))
			}
		default:
			r.writeLines(indent, r.inline(n, true))
		}
	}
}

func (r *renderer) writeLines(indent, lines string) {
	for line := range strings.SplitSeq(lines, "\n") {
		r.out.WriteString(strings.TrimRight(cmp.Or(r.marker, indent)+line, " ") + "\n")
		r.marker = ""
	}
}

// endItem writes the marker of a list item that has no text of its own.
func (r *renderer) endItem() {
	if r.marker != "" {
		r.writeLines("", "")
	}
}

const fence = "```"

// fenced returns a code block. Any fence ends a block in Parley, so those in the code get a zero-width space.
func fenced(code string) string {
	return fence + strings.ReplaceAll(code, fence, "`\u200b`\u200b`\u200b") + fence
}

// inline converts the children of parent. Parley doesn't format the label of a link, so there isFormatted is false.
func (r *renderer) inline(parent ast.Node, isFormatted bool) string {
	var out, prose strings.Builder // the parser splits text at every unused delimiter, so prose joins it again
	write := func(converted string) {
		out.WriteString(r.convertProse(prose.String()) + converted)
		prose.Reset()
	}
	for n := range parent.Children() {
		switch n := n.(type) {
		case *ast.Text:
			if n.Value.IsOwned() {
				write(n.Value.Str(r.source))
			} else {
				prose.Write(n.Value.Bytes(r.source))
			}
			if n.SoftLineBreak() || n.HardLineBreak() {
				write("\n")
			}
		case *ast.CodeSpan:
			if code := n.Value.Str(r.source); strings.ContainsAny(code, "`\n") {
				write(fenced(code))
			} else {
				write("`" + n.Value.Value(r.source) + "`")
			}
		case *ast.Emphasis, *ast.Strong:
			write(r.styled(n, isFormatted))
		case *ast.Link:
			write(r.link(n, n.Destination.Value(r.source), isFormatted))
		case *ast.Image:
			write(r.link(n, n.Destination.Value(r.source), isFormatted))
		case *ast.AutoLink:
			write(n.Label.Str(r.source))
		}
	}
	write("")
	return out.String()
}

func (r *renderer) styled(n ast.Node, isFormatted bool) string {
	mark := "_"
	inner := n
	switch {
	case !isFormatted:
		mark = ""
	case n.Kind() == ast.KindStrong:
		mark = "**"
	case n.ChildCount() == 1 && n.FirstChild().Kind() == ast.KindStrong:
		mark = "***"
		inner = n.FirstChild()
	case r.touchesWord(n): // Parley shows 2*3*4 as it is, and 2_3_4 would mean something else
		mark = "*"
	}
	lines := strings.Split(r.inline(inner, isFormatted), "\n") // a style ends with its line in Parley
	return mark + strings.Join(lines, mark+"\n"+mark) + mark
}

// touchesWord reports whether a letter or digit comes directly before or after a node.
func (r *renderer) touchesWord(n ast.Node) bool {
	if next, ok := n.NextSibling().(*ast.Text); ok && !next.Value.IsEmpty() && isWordByte(next.Value.Bytes(r.source)[0]) {
		return true
	}
	return n.Pos() > 0 && isWordByte(r.source[n.Pos()-1])
}

func isWordByte(c byte) bool { return util.IsAlphaNumeric(c) }

func (r *renderer) link(n ast.Node, url string, isFormatted bool) string {
	r.linked[url] = true
	label := r.inline(n, false)
	if !isFormatted {
		return cmp.Or(label, url)
	}
	return formatLink(label, url)
}

var absoluteURL = regexp.MustCompile(`^(?i:https?://|mailto:|www\.)\S`)

func formatLink(label, url string) string {
	switch {
	case absoluteURL.MatchString(url): // Slack's converter knows which labels and addresses Parley can show
		url = strings.NewReplacer("|", "%7C", "\n", "%0A").Replace(url)
		reference := "<" + slack.Escape(url) + "|" + slack.Escape(label) + ">"
		return slack.Content{Body: slack.String(reference)}.Text(slack.Names{}, false)
	case label == "" || url == "":
		return label + url
	}
	return label + " (" + url + ")"
}

// proseToken matches an escape, an entity, a name with the character before it, or an emoji with a skin tone.
var proseToken = regexp.MustCompile(`\\[[:punct:]]|&#?\w+;|\w?(?:@|~+)[\w.-]+|:[\w+-]+_skin_tone:`)

// convertProse converts text outside code and links. Parley has no escape character, so if an escaped delimiter would
// start a style, it becomes code.
func (r *renderer) convertProse(prose string) string {
	if !strings.ContainsAny(prose, `\&@~_`) {
		return prose
	}
	result := proseToken.ReplaceAllStringFunc(prose, r.convertToken)
	isStyled := func(s markup.Span) bool { return s.Style != 0 }
	if !strings.Contains(prose, `\`) || !slices.ContainsFunc(markup.Parse(result)[0].Spans, isStyled) {
		return result
	}
	return strings.ReplaceAll(proseToken.ReplaceAllStringFunc(prose, func(token string) string {
		if token[0] == '\\' && strings.Contains("*_~", token[1:]) {
			return "`" + token[1:] + "`"
		}
		return r.convertToken(token)
	}), "``", "")
}

func (r *renderer) convertToken(token string) string {
	switch token[0] {
	case '\\':
		if token == `\|` { // Parley's tables use this escape too
			return token
		}
		return token[1:]
	case '&':
		return html.UnescapeString(token)
	case ':':
		return ":" + slackEmojiName(strings.Trim(token, ":")) + ":"
	case '@':
		return replaceName(token, "@", "", r.mention)
	case '~':
		return replaceName(token, "#", r.team+"/", r.names.Channel)
	}
	return token // part of a word, such as an email address
}

func (r *renderer) mention(username string) string {
	switch {
	case username == "all":
		return "channel"
	case r.names.User == nil:
		return ""
	}
	return r.names.User(username)
}

// replaceName replaces the longest known name in a token. As in Mattermost, only punctuation may follow it.
func replaceName(token, sign, prefix string, find func(id string) string) string {
	for end := len(token); end > 1 && find != nil; end-- {
		if known := find(prefix + strings.ToLower(token[1:end])); known != "" {
			return sign + known + token[end:]
		}
		if !strings.ContainsRune("._-", rune(token[end-1])) {
			break
		}
	}
	return token
}
