/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Creates or uses a passkey, and submits the browser's response with the form. */
const form = document.querySelector("[data-passkey]");
form.hidden = !window.PublicKeyCredential?.parseRequestOptionsFromJSON;

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const isRegistration = form.dataset.passkey === "add";
  try {
    const body = new URLSearchParams(isRegistration ? { name: form.elements.name.value } : {});
    const response = await fetch(`${form.action}/options`, { method: "POST", body });
    const options = await response.json();
    if (!response.ok) throw new Error(options.message);
    const credential = isRegistration
      ? await navigator.credentials.create({ publicKey: PublicKeyCredential.parseCreationOptionsFromJSON(options) })
      : await navigator.credentials.get({ publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(options) });
    form.elements.challenge.value = options.challenge;
    form.elements.answer.value = JSON.stringify(credential);
    form.submit();
  } catch (error) {
    form.querySelector("[role=alert]").textContent = error.message;
  }
});
