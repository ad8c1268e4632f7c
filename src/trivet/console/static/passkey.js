/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Has the browser make or use a passkey, and sends its answer with the form. */
const form = document.querySelector("[data-passkey]");
form.hidden = !window.PublicKeyCredential?.parseRequestOptionsFromJSON;

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const adds = form.dataset.passkey === "add";
  try {
    const body = new URLSearchParams(adds ? { name: form.elements.name.value } : {});
    const answer = await fetch(`${form.action}/options`, { method: "POST", body });
    const options = await answer.json();
    if (!answer.ok) throw new Error(options.message);
    const credential = adds
      ? await navigator.credentials.create({ publicKey: PublicKeyCredential.parseCreationOptionsFromJSON(options) })
      : await navigator.credentials.get({ publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(options) });
    form.elements.challenge.value = options.challenge;
    form.elements.answer.value = JSON.stringify(credential);
    form.submit();
  } catch (error) {
    form.querySelector("[role=alert]").textContent = error.message;
  }
});
