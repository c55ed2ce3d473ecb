// Package mentiontest provides the test cases that the web app and the terminal client share for resolving typed names
// and highlighting mentions.
package mentiontest

// Team lists the test accounts as pairs of account name and display name.
var Team = [][2]string{
	{"aiko", "田中 愛子"}, {"dana", "דָּנָה לוי"}, {"eve", "jo please"}, {"ivan", "Иван Петров"}, {"jo", "Jo Park"},
	{"joao", "João Silva"}, {"kim", "김민수"}, {"lukasz", "Łukasz O'Neil"}, {"nikos", "Νίκος"}, {"oi", "Óscar Ibáñez"},
	{"olga", "Ольга Ким"}, {"olga2", "Ольга Цой"}, {"rene", "Rene Smith"}, {"rd", "René Dupont"}, {"sumit", "सुमित"},
	{"wei", "王伟"}, {"dp", "Dev Patel"},
}

// UserGroups lists the names of the Team's user groups.
var UserGroups = []string{"dev", "ibanez", "oncall"}

// SendCase is a test case: a message that a user types to the Team. Its lists are space-separated.
type SendCase struct {
	Typed   string
	Sent    string // what a client sends without prompting; empty means the same as Typed
	Reaches string // the accounts that the sent text mentions, in the order of Team
	Told    string // names that the author is asked or warned about, each followed by ? and its candidates
}

// SendCases lists the test cases for how clients resolve typed names to accounts, and how servers count the mentions.
var SendCases = []SendCase{
	{"@João please sign", "@joao please sign", "joao", ""},
	{"@Joa\u0303o Silva, @Jo!", "@joao, @Jo!", "jo joao", ""},
	{"@Joël @jo-Éric @Joãozinho", "", "", "@Joël? @jo-Éric? @Joãozinho?"},
	{"@Óscar. _@oscar ibanez_ (@Ibáñez)", "@oi. _@oi_ (@oi)", "oi", ""},
	{"@Łukasz's @lukasz o’neil", "@lukasz's @lukasz", "lukasz", ""},
	{"@иван, @ΝΙΚΟΣ @דנה @सुमित", "@ivan, @nikos @dana @sumit", "dana ivan nikos sumit", ""},
	{"@Иванов @Иван2 @समित @محمد", "", "", "@Иванов? @Иван2? @समित? @محمد?"},
	{"@Ольга и @Ольга Цой", "@Ольга и @olga2", "olga2", "@Ольга?olga,olga2"},
	{"@René @Rene", "", "rene", "@René?rene,rd"},
	{"@田中 愛子さん、@田中\u3000愛子様 @田中愛子へ", "@aikoさん、@aiko様 @aikoへ", "aiko", ""},
	{"確認＠田中OK @愛子＠王伟，@김민수님", "確認@aiko OK @aiko @wei，@kim님", "aiko kim wei", ""},
	{"@王伟请看 会議＠渋谷", "", "", "@王伟?wei ＠渋谷?"},
	{"＠aikoさん ＠ｉｖａｎ ＠nobody", "@aikoさん @ivan @nobody", "aiko ivan", "＠nobody?"},
	{"https://a.example/x，然后＠wei", "https://a.example/x，然后@wei", "wei", ""},
	{"`＠aiko @Иван` https://a.example/@Иван me＠aiko ＠100円 @ ＠", "", "", ""},
	{"@jo please sign, @Smith", "", "jo", "@jo please?eve,jo @Smith?rene"},
	{"@oncall, @OnCall. ＠oncall @dev", "@oncall, @OnCall. @oncall @dev", "", ""},
	{"@Ibáñez @ibanez @Öncall", "@oi @ibanez @Öncall", "oi", "@Öncall?"},
	{"@Dev Patel, @Dév", "@dp, @dp", "dp", ""},
	{"@Dev look, @dev patel", "", "", "@Dev?dp,dev @dev patel?dp,dev"},
}
