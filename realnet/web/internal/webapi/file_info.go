package webapi

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"parley/core/chat"
)

// findUpload finds one of the bot's files by its upload key.
func (v botView) findUpload(key uint64) (chat.AttachedFile, bool) {
	return v.state.Files().FindAttached(v.bot, v.state.Files().IDOfUpload(v.bot, key))
}

// findFile finds a file by its file ID, its upload ID, or the key in a link to it.
func (v botView) findFile(text string) (chat.AttachedFile, bool) {
	if key, ok := chat.ParseFileKey(text); ok {
		f, found := v.state.Files().FindAttached(v.bot, key.ID)
		return f, found && f.Key() == key
	}
	number := v.api.ids.Number(text)
	if f, found := v.findUpload(number); found {
		return f, true
	}
	return v.state.Files().FindAttached(v.bot, chat.FileID(number))
}

// formatFile returns Slack's file object for f. The permalink is the web app's URL for the file, which works for users
// who may read it.
func (c *apiCall) formatFile(f chat.File, owner chat.UID, title string) object {
	url := c.cfg.BaseURL(c.r) + FilesPath + f.Key().String()
	mediaType, fileType := typesOf(f)
	return object{"id": c.ids.ID('F', uint64(f.ID)), "name": f.Name, "title": cmp.Or(title, f.Name), "size": f.Size,
		"mimetype": mediaType, "filetype": fileType, "user": c.userID(owner), "mode": "hosted", "is_external": false,
		"url_private": url, "url_private_download": url + "?download",
		"permalink": c.pageURL() + "api/files/" + f.Key().String()}
}

func (c *apiCall) fileInfo() (object, error) {
	var f chat.AttachedFile
	var found bool
	err := c.withView(func(v botView) { f, found = v.findFile(c.args["file"]) })
	if !found {
		return nil, cmp.Or(err, slackError("file_not_found", ""))
	}
	shown := c.formatFile(f.File, f.Owner, "")
	shown["id"] = c.args["file"]
	shown["created"] = 0
	shown["timestamp"] = 0
	shown["shares"] = object{}
	shown["channels"] = []string{}
	shown["groups"] = []string{}
	shown["ims"] = []string{}
	if f.Conversation != 0 {
		err = c.addShare(shown, f)
	}
	err = remapError(remapError(err, "channel_not_found", "file_not_found"), "message_not_found", "file_not_found")
	return object{"file": shown, "comments": []object{}, "response_metadata": object{"next_cursor": ""}}, err
}

// addShare adds details of the message that the file is attached to.
func (c *apiCall) addShare(shown object, f chat.AttachedFile) error {
	in, m, message, err := c.formatStoredMessage(f.Conversation, f.Seq)
	if err != nil {
		return err
	}
	share := object{"ts": message.TS, "channel_name": strings.TrimPrefix(in.Name, "#"), "team_id": c.teamID(),
		"share_user_id": message.User, "reply_count": message.ReplyCount}
	if message.ThreadTS != "" {
		share["thread_ts"] = message.ThreadTS
	}
	visibility := "public"
	list := "channels"
	if in.Partner != 0 {
		visibility = "private"
		list = "ims"
	} else if in.Private {
		visibility = "private"
		list = "groups"
	}
	shown["shares"] = object{visibility: object{c.channelID(in): []object{share}}}
	shown[list] = []string{c.channelID(in)}
	shown["title"] = cmp.Or(titleIn(&m, f.File), f.Name)
	shown["created"] = m.Date / 1000
	shown["timestamp"] = m.Date / 1000
	return nil
}

// Parley's files have a name but no title. A title is therefore stored as a line of the message, where users can read
// it and search can find it.

// titleLines returns a title line for each file whose title differs from its name.
func titleLines(named []namedFile, files []chat.File) string {
	var lines []string
	for i, f := range files {
		if title := chat.SanitizeLine(named[i].Title, maxNameBytes); title != "" && chat.SanitizeFileName(title) != f.Name {
			lines = append(lines, "*"+title+titleSuffix(f))
		}
	}
	return strings.Join(lines, "\n")
}

func titleSuffix(f chat.File) string { return "* (" + f.Name + ")" }

// titleIn returns the title of a file from its message's title lines, or "".
func titleIn(m *chat.Message, f chat.File) string {
	for line := range strings.SplitSeq(m.Body, "\n") {
		if title, ok := strings.CutSuffix(line, titleSuffix(f)); ok && m.Program && strings.HasPrefix(title, "*") {
			return title[1:]
		}
	}
	return ""
}

// These patterns start with literal text, which makes searching a large request fast.
var (
	fileLink  = regexp.MustCompile(`/files\\?/(\d{1,20}-[0-9a-f]{64})`)
	fileBlock = regexp.MustCompile(`"slack_file"\s*:\s*\{\s*"id"\s*:\s*"(\w{1,40})"`)
)

// fileReferences returns the file references in a message's content, in a form that botView.file accepts. It searches
// the raw arguments, because some programs put the link in text that is overridden by blocks.
func (args apiArguments) fileReferences() (list []string) {
	for name := range strings.FieldsSeq(contentArgs) {
		for _, pattern := range []*regexp.Regexp{fileLink, fileBlock} {
			for _, match := range pattern.FindAllStringSubmatch(args[name], 10*chat.MaxFiles) {
				list = append(list, match[1])
			}
		}
	}
	return list
}

// linkedFiles returns up to most uploaded but unattached files that the message links to. It adds a warning for links
// that the message's readers may be unable to open.
func (c *apiCall) linkedFiles(in apiChannel, most int) (files []chat.File, _ error) {
	references := c.args.fileReferences()
	if len(references) == 0 {
		return nil, nil
	}
	err := c.withViewAt(!c.caughtUp, func(v botView) {
		for _, text := range references {
			switch f, found := v.findFile(text); {
			case found && (slices.Contains(files, f.File) || (f.Conversation != 0 && f.Conversation == in.ID)):
			case found && f.Conversation == 0 && len(files) < most:
				files = append(files, f.File)
			default:
				c.warn("file_not_shared", fmt.Sprintf(
					"a linked file was not attached: only a new message can attach files, at most %d, and none that another message already has",
					chat.MaxFiles))
			}
		}
	})
	return files, err
}

const unknownType = "application/octet-stream"

// typesOf returns Slack's mimetype and filetype for a file. Servers detect only images, audio and video from the
// content, so other files are classified by extension. Downloads still use the stored type, which is safe to serve.
func typesOf(f chat.File) (mediaType, fileType string) {
	extension := strings.ToLower(strings.TrimPrefix(path.Ext(f.Name), "."))
	mediaType = f.Type
	fileType = cmp.Or(fileTypes[extension], extension, "binary")
	if f.Type == unknownType && slices.Contains(plainExtensions, extension) {
		mediaType = "text/plain"
	} else if f.Type == unknownType {
		mediaType = cmp.Or(mediaTypes[extension], f.Type)
	}
	return mediaType, fileType
}

var fileTypes = map[string]string{"txt": "text", "log": "text", "md": "markdown", "jpeg": "jpg", "yml": "yaml",
	"py": "python", "js": "javascript", "sh": "shell", "gz": "gzip"}

var plainExtensions = strings.Fields(`txt text log out err conf cfg ini toml env properties diff patch rst tex
	sh ps1 bat sql go py rb rs c h cpp cs java kt swift php pl lua r ts tf`)

// mediaTypes maps extensions to media types. Package mime isn't used, because its results vary between machines.
var mediaTypes = map[string]string{
	"csv": "text/csv", "tsv": "text/tab-separated-values", "md": "text/markdown", "html": "text/html",
	"htm": "text/html",
	"css": "text/css", "js": "text/javascript", "ics": "text/calendar", "vcf": "text/vcard", "eml": "message/rfc822",

	"json": "application/json", "xml": "application/xml", "yaml": "application/yaml", "yml": "application/yaml",
	"pdf": "application/pdf", "rtf": "application/rtf", "epub": "application/epub+zip",

	"zip": "application/zip", "gz": "application/gzip", "tgz": "application/gzip", "tar": "application/x-tar",
	"bz2": "application/x-bzip2", "xz": "application/x-xz", "zst": "application/zstd",
	"7z": "application/x-7z-compressed",

	"svg": "image/svg+xml", "heic": "image/heic", "avif": "image/avif", "bmp": "image/bmp", "tif": "image/tiff",
	"tiff": "image/tiff", "avi": "video/x-msvideo", "mkv": "video/x-matroska",

	"doc": "application/msword", "xls": "application/vnd.ms-excel", "ppt": "application/vnd.ms-powerpoint",

	"docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	"xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	"pptx": "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	"odt":  "application/vnd.oasis.opendocument.text",
	"ods":  "application/vnd.oasis.opendocument.spreadsheet",
	"odp":  "application/vnd.oasis.opendocument.presentation",
}
