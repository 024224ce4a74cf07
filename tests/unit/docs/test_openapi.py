#!/usr/bin/python3
"""gateway/openapi.json has only the forms from which openapi-generator makes a correct Java client (tests/clients)."""
import json
import pathlib
import unittest

DESCRIPTION = json.loads((pathlib.Path(__file__).resolve().parents[3] / "gateway/openapi.json").read_bytes())


def objects(node, place=""):
    if isinstance(node, dict):
        yield place, node
    if isinstance(node, (dict, list)):
        for key, child in node.items() if isinstance(node, dict) else enumerate(node):
            yield from objects(child, f"{place}/{key}")


def types(node):
    """Without null."""
    kind = node.get("type")
    return set([kind] if isinstance(kind, str) else kind if isinstance(kind, list) else []) - {"null"}


def resolved(node):
    return DESCRIPTION["components"]["schemas"][node["$ref"].split("/")[-1]] if "$ref" in node else node


def is_or_lists_maps(node):
    node = resolved(node)
    if "items" in node:
        return is_or_lists_maps(node["items"])
    return types(node) == {"object"} and "properties" not in node


class OpenApiTest(unittest.TestCase):
    def each(self, applies, holds, remedy):
        found = [(place, node) for place, node in objects(DESCRIPTION) if applies(node)]
        self.assertTrue(found)
        self.assertFalse([place for place, node in found if not holds(node)], remedy)

    def test_each_operation_has_a_name_and_one_tag(self):
        self.each(lambda n: "responses" in n and "schemas" not in n,
                  lambda n: "operationId" in n and len(n.get("tags", [])) == 1, "the tag names the method's class")

    def test_no_integer_overflows(self):
        self.each(lambda n: "integer" in types(n),
                  lambda n: n.get("format") == ("int32" if n.get("maximum", 2 ** 31) < 2 ** 31 else "int64"),
                  'add "format": "int64", or "int32" beside a maximum')

    def test_money_is_no_double(self):
        self.each(lambda n: "number" in types(n), lambda n: "format" not in n, "without a format it is a BigDecimal")

    def test_a_list_of_types_loses_nothing(self):
        self.each(lambda n: len(types(n)) > 1, lambda n: not types(n) & {"integer", "array"},
                  "use anyOf: from a list of types, the generator drops formats and arrays")

    def test_a_text_of_digits_stays_a_text(self):
        self.each(lambda n: {"type": "string"} in n.get("anyOf", []), lambda n: n["anyOf"][0] == {"type": "string"},
                  'put the string first, or Jackson reads "007" as 7')

    def test_alternatives_can_be_read(self):
        self.each(lambda n: "oneOf" in n, lambda n: len(n["oneOf"]) == 2 and {"type": "null"} in n["oneOf"],
                  "for Jackson, an object matches each alternative: describe one object, as ChangeResult does")
        self.each(lambda n: "anyOf" in n, lambda n: not any(map(is_or_lists_maps, n["anyOf"])),
                  "give the object properties: with Gson, a map as an alternative does not compile")
        self.each(lambda n: "anyOf" in n, lambda n: not any("anyOf" in resolved(one) for one in n["anyOf"]),
                  "list the inner alternatives here: Gson cannot read nested ones")

    def test_a_mapping_is_uploaded_as_a_file(self):
        """Java's client sends a form's texts in Latin-1, which has no Chinese."""
        self.assertIn("contentMediaType", DESCRIPTION["components"]["schemas"]["ImportForm"]["properties"]["mapping"])

    def test_json_lines_are_not_the_first_media_type(self):
        self.each(lambda n: "application/x-ndjson" in n, lambda n: next(iter(n)) in ("*/*", "application/json"),
                  "a client would read only the first line, and OkHttp's cannot send this type")

    def test_names_do_not_clash_in_java(self):
        self.each(lambda n: "$ref" in n, lambda n: not n["$ref"].endswith("/Schema"),
                  "use LiveSchema: the generator takes Schema for Swagger's annotation")
        self.each(lambda n: any(f"set_{key}" in n for key in n),
                  lambda n: all(n[x].get("format") != n[f"set_{x}"].get("format") for x in n if f"set_{x}" in n),
                  "x and set_x both get a method setX, so their types must differ")


if __name__ == "__main__":
    unittest.main()
