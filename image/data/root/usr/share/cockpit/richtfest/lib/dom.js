// SPDX-License-Identifier: GPL-3.0-or-later
// Builds and updates DOM trees. Strings only ever become text nodes or attribute values.

const SVG_TAGS = new Set(["svg", "path", "rect"]);
const HANDLERS = /** @type {const} */ (["onclick", "oninput", "onchange"]);

/** @param {Element} parent @param {Child} child */
function append(parent, child) {
    if (Array.isArray(child))
        child.forEach(item => append(parent, item));
    else if (child instanceof Node)
        parent.append(child);
    else if (child || child === 0)
        parent.append(String(child));
}

/**
 * Creates an element from "tag.class.class". Attributes that are false or undefined are left out.
 * @param {string} selector
 * @param {Record<string, string | number | boolean | undefined | ((event: any) => unknown)>} attributes
 * @param {Child[]} children
 */
export function h(selector, attributes = {}, ...children) {
    const [tag, ...classes] = selector.split(".");
    const element = SVG_TAGS.has(tag)
        ? document.createElementNS("http://www.w3.org/2000/svg", tag)
        : document.createElement(tag);
    element.classList.add(...classes.filter(Boolean));
    for (const [name, value] of Object.entries(attributes)) {
        if (typeof value === "function")
            Object.assign(element, { [name]: value });
        else if (name === "style") // the content security policy forbids the attribute, but not the property
            element.style.cssText = String(value);
        else if (value !== false && value !== undefined)
            element.setAttribute(name, value === true ? "" : String(value));
    }
    append(element, children);
    return element;
}

/** @param {HTMLElement} element @param {HTMLElement} model */
function copyAttributes(element, model) {
    for (const name of element.getAttributeNames())
        if (!model.hasAttribute(name))
            element.removeAttribute(name);
    for (const { name, value } of model.attributes) {
        if (element.getAttribute(name) === value)
            continue;
        if (name === "style")
            element.style.cssText = value;
        else
            element.setAttribute(name, value);
    }
    for (const name of HANDLERS)
        Object.assign(element, { [name]: model[name] });
}

/** @param {Element} parent @param {ChildNode[]} models */
function patchChildren(parent, models) {
    while (parent.childNodes.length > models.length)
        parent.lastChild?.remove();
    models.forEach((model, index) => {
        const node = parent.childNodes[index];
        const [element, wanted] = /** @type {HTMLElement[]} */ ([node, model]);
        if (!node) {
            parent.append(model);
        } else if (node.nodeName !== model.nodeName || element.id !== wanted.id) {
            node.replaceWith(model);
        } else if (node instanceof Element) {
            copyAttributes(element, wanted);
            if (!element.hasAttribute("data-foreign")) // a library owns its children
                patchChildren(element, [...model.childNodes]);
        } else if (node.nodeValue !== model.nodeValue) {
            node.nodeValue = model.nodeValue;
        }
    });
}

/**
 * Gives `parent` this content. Elements are reused, so focus, selection and typed text survive.
 * @param {Element} parent @param {Child} content
 */
export function patch(parent, content) {
    patchChildren(parent, [...h("div", {}, content).childNodes]);
}
