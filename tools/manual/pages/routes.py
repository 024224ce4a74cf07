"""The page of HTTP routes. It uses lists, because tables of nested keys do not fit a phone."""
import json
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

SOURCE = "`gateway/openapi.json`"

Json = dict[str, Any]

INTRODUCTION = """# HTTP routes

This page lists each route of the gateway. [The HTTP API](http.md) has examples and the common rules.
Unless a route says otherwise, send a source's key or an account's cookie, and use JSON.
The caller needs the route's [right](../gateway.md#rights). A key marked *required* is always present."""
RIGHT = re.compile(r" \(rights?: ([^)]*)\)")
PAGE = re.compile(r"docs/([\w/-]+\.md)(#[\w-]+)?")
FACTS = {"minimum": "at least {}", "maximum": "at most {}", "minItems": "{} or more items",
         "maxItems": "at most {} items", "maxLength": "length at most {}", "maxProperties": "at most {} keys",
         "pattern": "pattern `{}`", "default": "default `{}`", "example": "such as `{}`"}


def prose(text: str) -> str:
    """A description as Markdown: a path of the manual becomes a link."""
    if text and not text.endswith("."):
        text += "."
    return PAGE.sub(lambda page: f"[{Path(page[1]).name}]({posixpath.relpath(page[1], 'reference')}{page[2] or ''})",
                    text)


def link(heading: str, text: str = "") -> str:
    anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
    return f"[{text or heading}](#{anchor})"


def alternatives(schema: Json) -> list[Json]:
    return [*schema.get("anyOf", []), *schema.get("oneOf", []), *schema.get("allOf", [])]


def element(schema: Json) -> Json:
    """The schema of a list's items or of a map's values; empty for other types."""
    inner = schema.get("items", schema.get("additionalProperties"))
    return inner if isinstance(inner, dict) else {}


def type_of(schema: Json) -> str:
    if "$ref" in schema:
        name, *inner = schema["$ref"].split("/")[3:]
        return ("as in " if inner else "") + link(f"{name} type", name)
    if "enum" in schema:
        return " or ".join(f"`{value}`" for value in schema["enum"])
    if "type" not in schema:
        return " or ".join(dict.fromkeys(map(type_of, alternatives(schema)))) or "any"
    if "contentMediaType" in schema:
        return "file"
    names = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
    words = {"array": "list", "string": schema.get("format", "string")}
    if element(schema) and "properties" not in schema:
        inner = type_of(element(schema))
        inner = f"({inner})" if " or " in inner else inner
        words |= {"array": f"list of {inner}", "object": f"map of {inner}"}
    return " or ".join(words.get(name, name) for name in names)


def facts(schema: Json) -> list[str]:
    return [type_of(schema), *(form.format(schema[key]) for key, form in FACTS.items() if key in schema),
            *(f"such as `{example}`" for example in schema.get("examples", [])[:1]),
            *(f"needs `{name}`" for name in schema.get("required", []) if "properties" not in schema)]


def item(label: str, schema: Json, *marks: str, text: str = "") -> Iterator[str]:
    """One entry of a list, with the keys of its value below it."""
    texts = [prose(part) for part in (text, schema.get("description"), element(schema).get("description")) if part]
    details = ", ".join([*(facts(schema) if schema else []), *marks])
    yield f"- {label}" + (f" ({details})" if details else "") + (": " + " ".join(texts) if texts else "")
    yield from ("    " + line for line in keys(schema))


def keys(schema: Json) -> Iterator[str]:
    for name, value in schema.get("properties", {}).items():
        yield from item(f"`{name}`", value, *(["required"] if name in schema.get("required", []) else []))
    if element(schema):
        yield from keys(element(schema))
    objects = [one for one in alternatives(schema) if any(keys(one))]
    for number, one in enumerate(objects, 1):
        yield from item(f"Form {number}", one) if len(objects) > 1 else keys(one)


def resolve(api: Json, node: Json) -> Json:
    if "$ref" not in node:
        return node
    kind, name = node["$ref"].split("/")[2:]
    return dict(api["components"][kind][name])


def message(label: str, body: Json) -> Iterator[str]:
    """A request's body or an answer. The media type */* exists only for generated clients."""
    content = {name: media for name, media in body.get("content", {}).items() if name != "*/*"}
    first: Json = next(iter(content.values()), {})
    marks = [] if set(content) <= {"application/json"} else ["as " + " or ".join(f"`{name}`" for name in content)]
    text = body.get("description", "")
    yield from item(f"**{label}**", first.get("x-data-schema", first.get("schema", {})), *marks,
                    text="" if text == "OK" else text)
    for name, header in body.get("headers", {}).items():
        for line in item(f"`{name}`", header["schema"], "header", text=header.get("description", "")):
            yield "    " + line


def credential(scheme: Json) -> str:
    if scheme["type"] == "http":
        return f"`Authorization: {scheme['scheme'].title()}`"
    return f"the {scheme['in'].replace('query', 'parameter')} `{scheme['name']}`"


def describe(api: Json, operation: Json) -> Iterator[str]:
    yield prose(RIGHT.sub("", operation["summary"])) + "\n"
    if "description" in operation:
        yield prose(operation["description"]) + "\n"
    right = RIGHT.search(operation["summary"])
    yield f"**Right**: {right[1] if right else 'none'}\n"
    if operation.get("security"):
        schemes = api["components"]["securitySchemes"]
        ways = (" with ".join(credential(schemes[name]) for name in way) for way in operation["security"])
        yield "- **Authentication**: " + " or ".join(ways)
    elif "security" in operation and not right:
        yield "- **Authentication**: none"
    if operation.get("parameters"):
        yield "- **Parameters**"
    for parameter in (resolve(api, entry) for entry in operation.get("parameters", [])):
        marks = [f"in the {parameter['in']}", *(["required"] if parameter.get("required") else [])]
        for line in item(f"`{parameter['name']}`", parameter["schema"], *marks, text=parameter.get("description", "")):
            yield "    " + line
    if "requestBody" in operation:
        yield from message("Body", resolve(api, operation["requestBody"]))
    for status, answer in operation["responses"].items():
        if status == "default":
            yield "- **Errors**: " + link("Errors", answer["$ref"].split("/")[-1])
        else:
            yield from message(f"Answer {status}", resolve(api, answer))


def section(api: Json, tag: Json, operations: Json) -> Iterator[str]:
    """The routes of one tag. Routes that differ only in their path share an entry."""
    yield f"## {tag['x-displayName']}"
    if "description" in tag:
        yield prose(tag["description"])
    routes: dict[str, list[str]] = {}
    for route, operation in operations.items():
        if operation["tags"][0] == tag["name"]:
            routes.setdefault("\n".join(describe(api, operation)), []).append(f"`{route}`")
    for text, (first, *others) in routes.items():
        yield f"### {first}"
        yield text + (f"\n- **Also at**: {', '.join(others)}" if others else "")


def render(root: Path, programs: Path) -> str:
    del programs
    api = json.loads((root / "gateway/openapi.json").read_bytes())
    operations = {f"{method.upper()} {path}": operation
                  for path, methods in api["paths"].items() for method, operation in methods.items()}
    for route, operation in operations.items():
        if operation["tags"][0] not in (tag["name"] for tag in api["tags"]):
            raise ValueError(f"{route} has an unknown tag: add {operation['tags'][0]} to the tags of {SOURCE}")
    headings = [*(tag["x-displayName"] for tag in api["tags"]), "Errors", "Types"]
    blocks = [INTRODUCTION, " · ".join(map(link, headings))]
    for tag in api["tags"]:
        blocks += section(api, tag, operations)
    blocks.append("## Errors")
    for error in sorted({operation["responses"]["default"]["$ref"] for operation in operations.values()}):
        blocks.append("\n".join(message(error.split("/")[-1], resolve(api, {"$ref": error}))))
    blocks.append("## Types")
    for name, schema in sorted(api["components"]["schemas"].items()):
        form = "" if "properties" in schema else f"Type: {', '.join(facts(schema))}."
        blocks += [f"### {name} type", prose(schema.get("description", "")), form, "\n".join(keys(schema))]
    return "\n\n".join(filter(None, blocks))
