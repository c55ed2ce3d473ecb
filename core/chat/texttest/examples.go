// Package texttest contains example messages for tests. The web app, the terminal client, the server and the
// simulator's model must all parse them in the same way.
package texttest

import "strings"

// Example is a message and its expected rendering. Typed is the input. Shown is the rendered text, or empty if that
// equals Typed. In Shown, ⟦x text⟧ marks a span with the styles x: b for bold, i for italic, s for strikethrough, c for
// code, a for a link and n for a user or room name. Lines of a quote begin with "│ ", and lines of a code block are
// indented.
type Example struct {
	Typed, Shown string
	Mentioned    string // the mentioned names from People, separated by spaces
}

// Want returns the expected rendering.
func (e Example) Want() string {
	if e.Shown == "" {
		return e.Typed
	}
	return e.Shown
}

// Mentions reports whether the example mentions name, which must be one of People.
func (e Example) Mentions(name string) bool { return strings.Contains(e.Mentioned, name) }

// People lists the account names that Example.Mentioned can contain.
var People = []string{"ada", "bob", "eve"}

// All contains every example.
var All = append([]Example{
	// Styles begin and end at word boundaries, and don't span lines.
	{"*bold* **bold** _italic_ ~struck~ ~~struck~~", "⟦b bold⟧ ⟦b bold⟧ ⟦i italic⟧ ⟦s struck⟧ ⟦s struck⟧", ""},
	{"(*two words*), “_so_”—***both***!", "(⟦b two words⟧), “⟦i so⟧”—⟦bi both⟧!", ""},
	{"*a _b ~c~_ d*", "⟦b a ⟧⟦bi b ⟧⟦bis c⟧⟦b  d⟧", ""},
	{"_snake_case_ *2*3* *a *b*", "⟦i snake_case⟧ ⟦b 2*3⟧ *a ⟦b b⟧", ""},
	{"*Köln* ä*ö*ü 「*重点*」 🎉*yes*🎉", "⟦b Köln⟧ ä*ö*ü 「⟦b 重点⟧」 🎉⟦b yes⟧🎉", ""},
	{"2*3*4 and 2 * 3 * 4, snake_case_name, __init__", "", ""},
	{`rm *.go *.js a/*/b/*/c ~/a ~/b ¯\_(ツ)_/¯`, "", ""},
	{"rm -rf *.* *.log* **/node_modules/** ~/notes~", "", ""},
	{`count(*), sum(*), "*" or "*", f(*args, **kwargs)`, "", ""},
	{"*one\ntwo* **** ~5 to ~10", "", ""},

	// In scripts without spaces, styles can begin and end at any character. Ranges, multiplications and file names are
	// left unchanged.
	{"会議は~月曜~火曜に*必ず*開き_ます_よ", "会議は⟦s 月曜⟧火曜に⟦b 必ず⟧開き⟦i ます⟧よ", ""},
	{"这是**重点**内容，API*文档*v2 𠮷*API*𠮷", "这是⟦b 重点⟧内容，API⟦b 文档⟧v2 𠮷⟦b API⟧𠮷", ""},
	{"*회의*는 ที่*สำคัญ*มาก は*「これ」*と*_それ_*を", "⟦b 회의⟧는 ที่⟦b สำคัญ⟧มาก は⟦b 「これ」⟧と⟦bi それ⟧を", ""},
	{"価格は~1000円~800円、3日~~10時~~11時", "価格は⟦s 1000円⟧800円、3日⟦s 10時⟧11時", ""},
	{"9時~午後1時、2時~5時 월~금, 토~일 1만원~2만원 好的~，谢谢~", "", ""},
	{"好的~谢谢~", "", ""},
	{"好的~谢谢~明天见", "", ""},
	{"来啦~等我一下哦~马上到", "", ""},
	{"またね~おやすみ~また明日", "", ""},
	{"안녕하세요~반가워요~내일 봐요", "", ""},
	{"会议在~周一~周二，好的~~谢谢~~明天见", "会议在⟦s 周一⟧周二，好的⟦s 谢谢⟧明天见", ""},
	{"好的~谢谢~再见~ は~い、よろしく~！ 네~정말 감사합니다~^^", "", ""},
	{"これは~~間違い~~。 ~取消~", "これは⟦s 間違い⟧。 ⟦s 取消⟧", ""},
	{"3個*2箱*4円 資料_最終_版.pdf user_名前_id", "", ""},

	// Inline code and code blocks.
	{"run `a *b* :tada: #c` or ``d``", "run ⟦c a *b* :tada: #c⟧ or ⟦c d⟧", ""},
	{"*see `x`*", "⟦b see ⟧⟦bc x⟧", ""},
	{"a ` b\nc ` d `` e ``` f", "", ""},
	{"```SELECT 1;```", "  ⟦c SELECT 1;⟧", ""},
	{"```func main() {\n  x()\n}```", "  ⟦c func main() {⟧\n  ⟦c   x()⟧\n  ⟦c }⟧", ""},
	{"look: ```\none\ntwo\n```", "look: \n  ⟦c one⟧\n  ⟦c two⟧", ""},
	{"a\n```go\nx := `*y*`\n```\nb", "a\n  go\n  ⟦c x := `*y*`⟧\nb", ""},
	{"```SELECT\n* FROM t``` is *slow*", "  ⟦c SELECT⟧\n  ⟦c * FROM t⟧\nis ⟦b slow⟧", ""},
	{"a\r\n```\r\nb\r\n```", "a\n  ⟦c b⟧", ""},

	// Lists and quotes.
	{"plan:\n- *one*\n* two\n  • deeper\n7. seven\n8. eight\ndone",
		"plan:\n• ⟦b one⟧\n• two\n  • deeper\n7. seven\n8. eight\ndone", ""},
	{"> one\n>\n>*two*\nthree", "│ one\n│ \n│ ⟦b two⟧\nthree", ""},
	{"-5 °C\n1.5 kg\n2026. A year\n>= 3\n>5\n>_<\n\nend", "", ""},

	// A link always displays its URL, and must have a safe scheme.
	{"see [the plan](https://a.example/A_(b)).", "see the plan (⟦a https://a.example/A_(b)⟧).", ""},
	{"[https://bank.example](http://evil.example)", "https://bank.example (⟦a http://evil.example⟧)", ""},
	{"*[write](mailto:ada@a.example)*", "⟦b write (⟧⟦ba mailto:ada@a.example⟧⟦b )⟧", ""},
	{"[a](javascript:alert(1)) [b](data:text/html,x) [c](//a.example) [d](/api) [e](file:///x) f[0](x)", "", ""},
	{`[a](https://evil.example\@bank.example) [b](https://:1)`, "", ""},
	{"[a](https://a.example/\u200bx)", "[a](⟦a https://a.example/⟧\u200bx)", ""},
	{"*https://a.example/_x_/*y*/:tada:/#z* _www.a.example/x_",
		"⟦ba https://a.example/_x_/*y*/:tada:/#z⟧ ⟦ia www.a.example/x⟧", ""},
	{"<b>x</b> <img src=x onerror=alert(1)> &amp; ![x]()", "", ""},

	// Room names and emoji shortcodes.
	{"はい:了解::tada: :o'clock::tada: :Ü::tada:", "はい:了解:🎉 :o'clock:🎉 :Ü::tada:", ""},
	{"in #ops, (#2026-plan).", "in ⟦n #ops⟧, (⟦n #2026-plan⟧).", ""},
	{"#123 C#sharp &#x41; a/#b # c #-d", "", ""},
	{":tada: *:+1:* :wave::skin-tone-4::flag-de:, :white_check_mark:", "🎉 ⟦b 👍⟧ 👋🏽🇩🇪, ✅", ""},
	{":no_such_thing: 12:100:30 std::thread::spawn a:b:c :Tada:", "", ""},

	// Mentions.
	{"hi @ada, (@BOB) and @eve.", "hi ⟦n @ada⟧, (⟦n @BOB⟧) and ⟦n @eve⟧.", "ada bob eve"},
	{"*@ada* _@bob_ ~@eve~", "⟦bn @ada⟧ ⟦in @bob⟧ ⟦sn @eve⟧", "ada bob eve"},
	{"> @ada\n- @bob", "│ ⟦n @ada⟧\n• ⟦n @bob⟧", "ada bob"},
	{"me@ada @bobby @eve.x @ @_ada", "me@ada ⟦n @bobby⟧ ⟦n @eve.x⟧ @ @_ada", ""},
	{"@Adaílton @bob\u0301 @eve-Éa @Evelína @adaş @bobẻ @eveß", "", ""},
	{"@adaさん、@bob님 @eveさま", "⟦n @ada⟧さん、⟦n @bob⟧님 ⟦n @eve⟧さま", "ada bob eve"},
	{"@ada’s @bob×2 @eve…", "⟦n @ada⟧’s ⟦n @bob⟧×2 ⟦n @eve⟧…", "ada bob eve"},
	{"＠ada @ｂｏｂ @Éve", "", ""},
	{"use `@ada` here", "use ⟦c @ada⟧ here", ""},
	{"`a`@ada`b` ``@bob`` `@eve``", "⟦c a⟧⟦n @ada⟧⟦c b⟧ ⟦c @bob⟧ `⟦n @eve⟧``", "ada eve"},
	{"`\n@ada` ```@bob", "`\n⟦n @ada⟧` ```⟦n @bob⟧", "ada bob"},
	{"@ada ````\n`\n@bob\n```` @eve", "⟦n @ada⟧ \n  ⟦c `⟧\n  ⟦c @bob⟧\n⟦n @eve⟧", "ada eve"},
	{"https://social.example/@ada/1", "⟦a https://social.example/@ada/1⟧", ""},
	{"HTTP://a.example/Köln/@ada www.a.example/?to=@bob @eve",
		"⟦a HTTP://a.example/Köln/@ada⟧ ⟦a www.a.example/?to=@bob⟧ ⟦n @eve⟧", "eve"},
	{"请看https://a.example/x，然后@ada", "请看⟦a https://a.example/x⟧，然后⟦n @ada⟧", "ada"},
	{"<https://a.example>@ada (https://a.example)@bob",
		"<⟦a https://a.example⟧>⟦n @ada⟧ (⟦a https://a.example⟧)@bob", "ada"},
	{"xhttp://a/@ada /var/www.old/@bob @www.x/@eve",
		"xhttp://a/⟦n @ada⟧ /var/www.old/⟦n @bob⟧ ⟦n @www.x⟧/⟦n @eve⟧", "ada bob eve"},
	{"[@ada](https://a.example/(@bob))@eve", "@ada (⟦a https://a.example/(@bob)⟧)⟦n @eve⟧", "eve"},
	{"[@ada] [@bob](x) [@eve](http://a b)", "[⟦n @ada⟧] [⟦n @bob⟧](x) [⟦n @eve⟧](⟦a http://a⟧ b)", "ada bob eve"},
	{"[a ` b](http://a) @ada ` [@bob](mailto:)", "a ` b (⟦a http://a⟧) ⟦n @ada⟧ ` [⟦n @bob⟧](mailto:)", "ada bob"},
}, linkBoundaryExamples()...)

// linkBoundaryExamples returns examples which check that a bare URL ends where a reader would expect, for example
// before punctuation.
func linkBoundaryExamples() (list []Example) {
	for _, text := range []string{
		"⟦https://a.example/x⟧.", "⟦https://a.example/x⟧?!", "⟦https://a.example/x⟧…", "⟦Https://a.example⟧'s page",
		"⟦www.a.example⟧, so",
		"(⟦https://a.example/x⟧), so", "(⟦https://a.example/A_(b)⟧).", "⟦https://a.example/x⟧(see there)",
		"{⟦https://a.example/?a[]=1⟧}",
		"(⟦https://a.example/?a=(filters:!((query:(bool:(should:!((match:(key:(is:app)))))))))⟧).",
		"⟦https://a.example/x⟧,⟦https://b.example/1,2⟧", "⟦http://[::1]:80/x_-⟧;",
		"“⟦https://a.example/x⟧”", "«⟦https://a.example/x⟧»", "⟦https://a.example/x⟧—so", "⟦https://a.example/x⟧👍",
		"⟦https://a.example/Bose–Einstein⟧",
		"⟦https://a.example/Köln⟧.", "⟦https://a.example/x⟧، ثم", "⟦https://a.example/مصر⟧؟", "⟦https://a.example/x⟧।",
		"⟦https://a.example/x⟧\u200fabc",
		"请看⟦https://a.example/x⟧，然后⟦https://b.example⟧。", "（⟦https://a.example/x⟧）です", "「⟦https://a.example/東京タワー⟧」",
		"⟦https://a.example/12⟧を見て",
		"⟦https://a.example/⟧を見て", "⟦https://a.example⟧에서", "ดู⟦https://a.example/x⟧นะ", "⟦https://a.example/x⟧,然后",
		"⟦https://例え.example/?q=東京2020大会⟧！",
		"https://", "https://…", "xhttps://a.example", "https://a.example:port/", "www.", "awww.so",
	} {
		list = append(list, Example{Typed: strings.NewReplacer("⟦", "", "⟧", "").Replace(text),
			Shown: strings.ReplaceAll(text, "⟦", "⟦a ")})
	}
	return list
}

// PathologicalTexts returns texts of about size bytes on which a naive parser would take quadratic time.
func PathologicalTexts(size int) map[string]string {
	texts := map[string]string{}
	for name, unit := range map[string]string{
		"stars": "*", "openers": "*a ", "closers": "a* ", "styles": "*_~a~_* ", "brackets": "[", "labels": "[a](",
		"urls":        "[a](http://x",
		"parentheses": "[a](http://x()", "backticks": "`", "spans": "`a``b", "fences": "```a", "colons": ":a:",
		"emoji": ":a: ", "names": "@a.", "rooms": "#1",
		"addresses": "https://a/(", "hosts": "www.a_", "lines": "\n", "indents": "\n  ", "items": "\n- a",
		"bars": "|", "tables": "a|b\n-|-\n", "headings": "\n# a", "mail": "a'a.a_", "domains": "a@a.a-",
		"unspaced": "1東~1東_", "mix": "*[`_:~(@#>\n-http://",
	} {
		texts[name] = strings.Repeat(unit, size/len(unit)) + ":x @a"
	}
	return texts
}
