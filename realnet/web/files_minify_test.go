package web

import "testing"

// Indentation and the comments that begin or end a line go. Strings stay whole, and code behind a comment
// stays on its line.
func TestWithoutComments(t *testing.T) {
	for source, want := range map[string]string{
		"// why\nf();\n":                                "\nf();\n",
		"  /** @type {T} */\n  let x;\n":                "\nlet x;\n",
		"/**\n * f does it.\n * @param {T} x\n */\nf\n": "\n\n\n\nf\n",
		"/** @type {T} */ (x).y = 1;\n":                 " (x).y = 1;\n",
		"/* a\n// b */ f();\n":                          "\n f();\n",
		"f(/** @type {T} */ (x));\n":                    "f((x));\n",
		"// a /* b\nf();\n":                             "\nf();\n",
		"f('https://a.example/*'); // why\n* 2\n":       "f('https://a.example/*');\n* 2\n",
		"a { b: c; } /* why */\n":                       "a { b: c; }\n",
		"f(\"it's\", { // it's why\n":                   "f(\"it's\", {\n",
		"f('a; // b');\n":                               "f('a; // b');\n",
		"f('\\'; // b');\n":                             "f('\\'; // b');\n",
		"f(`${a} // b`);\n":                             "f(`${a} // b`);\n",
		"f(); /* a; // b */ g();\n":                     "f(); /* a; // b */ g();\n",
	} {
		if got := withoutComments(source); got != want {
			t.Errorf("%q became %q, want %q", source, got, want)
		}
	}
}

// Spaces around punctuation go, but none in a string, a pattern or a template, and none that parts two
// words or two operators.
func TestWithoutSpaces(t *testing.T) {
	for source, want := range map[string]string{
		"const f = (a, b) => a ? { b: [1, 2] } : a && b;\n": "const f=(a,b)=>a?{b:[1,2]}:a&&b;\n",
		"f(a, 'b, c', \"d: e\", g);\nh(i, j);\n":            "f(a,'b, c',\"d: e\", g);\nh(i,j);\n",
		"f(\na,\n[\nb,\n,\n],\n);\n":                        "f(\na,\n[\nb,\n,\n]\n);\n",
		"x = /a, b/ instanceof RegExp;\n":                   "x=/a, b/ instanceof RegExp;\n",
		"return a - -b + +c < !--d;\n":                      "return a - -b + +c < !--d;\n",
		"f(`a, ${g(\nb, c)}: d, ${h(\ne)}, i`);\n":          "f(`a, ${g(\nb,c)}: d, ${h(\ne)}, i`);\n",
		`f('a\\', b, 'c\', d', e);`:                         `f('a\\',b,'c\', d',e);`,
	} {
		if got := withoutSpaces(source); got != want {
			t.Errorf("%q became %q, want %q", source, got, want)
		}
	}
}

// A style sheet loses its line breaks, but no space that parts two selectors or two values.
func TestWithoutBreaks(t *testing.T) {
	got := withoutBreaks("a:hover,\np :is(b) {\ncontent: \"a: b\";\nfont:\n1rem\nserif;\n}\n\n")
	if want := "a:hover,p :is(b){content:\"a: b\";font:\n1rem\nserif}"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
